# Mirror sends a copy of each request to a second server. Try:
#   curl -i http://mirror.localhost:8080/orders
#     server gets GET /orders
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: mirror
spec:
  port: 8080
  rules:
    - host: mirror.localhost
      paths:
        - backend: mirror
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: mirror
spec:
  filters:
    - name: shadow
      kind: Mirror
      pools:
        - servers:
            - url: http://127.0.0.1:9002
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
