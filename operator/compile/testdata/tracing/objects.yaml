# proves: a tenant's collector must be outside the cluster or granted, and an unusable exporter leaves the server serving
# tenancy: strict
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata: {name: web}
spec:
  port: 80
  tracing:
    tags: {team: shop}
    batchLimits: {maxQueueSize: 1000000, batchTimeout: 0}
    exporter:
      otlp: {protocol: grpc, endpoint: 'collector.ops.svc:4317', insecure: true}
      zipkin: {endpoint: 'https://zipkin.test'}
      jaeger: {mode: collector, endpoint: 'ftp://jaeger.test'}
