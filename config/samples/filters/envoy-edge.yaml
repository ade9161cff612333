# EnvoyEdge treats requests as Envoy Gateway would, for a server that trusts Envoy's paths and headers. Try:
#   curl -H 'X-Envoy-Internal: true' -H 'X-Staff: yes' http://envoy-edge.localhost:8080/
#     server gets no X-Envoy-Internal
#     server gets no X-Staff
#   curl http://envoy-edge.localhost:8080/api%2Fadmin
#     307
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: envoy-edge
spec:
  port: 8080
  rules:
    - host: envoy-edge.localhost
      paths:
        - backend: envoy-edge
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: envoy-edge
spec:
  filters:
    - name: edge
      kind: EnvoyEdge
      header:
        del: [X-Staff]
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
