# The objects whose units record-session.ts records. Add what a release newly sends to proxies.
apiVersion: v1
kind: Service
metadata: { name: app }
spec:
  ports: [{ name: http, port: 80 }]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: app, labels: { kubernetes.io/service-name: app } }
addressType: IPv4
endpoints: [{ addresses: [127.0.0.1] }]
ports: [{ name: http, port: 9095 }]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: web
  annotations: { nginx.ingress.kubernetes.io/enable-cors: 'true', nginx.ingress.kubernetes.io/limit-rps: '100' }
spec:
  rules:
    - host: web.test
      http:
        paths: [{ path: /, pathType: Prefix, backend: { service: { name: app, port: { name: http } } } }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: edge }
spec:
  gatewayClassName: easegress
  listeners: [{ name: http, port: 18471, protocol: HTTP }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: api }
spec:
  parentRefs: [{ name: edge }]
  rules: [{ backendRefs: [{ name: app, port: 80 }] }]
---
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata: { name: orders }
spec:
  port: 18472
  rules: [{ paths: [{ pathPrefix: /, backend: orders }] }]
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: orders }
spec:
  filters: [{ name: proxy, kind: Proxy, pools: [{ servers: [{ url: 'http://127.0.0.1:9095' }] }] }]
