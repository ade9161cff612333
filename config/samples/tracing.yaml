# Requests for this host are traced. Start a collector that takes OTLP, such as Jaeger, and the gateway with
# EASEGRESS_TRACING_ENDPOINT=http://localhost:4318. Try:
#   curl http://traced.localhost:8080/
#     from server 9001
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: traced
spec:
  port: 8080
  tracing:
    serviceName: shop-gateway
    sampleRate: 1
  rules:
    - host: traced.localhost
      paths:
        - pathPrefix: /
          backendPool:
            spanName: shop
            servers:
              - url: http://127.0.0.1:9001
