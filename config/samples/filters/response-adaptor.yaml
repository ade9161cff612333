# ResponseAdaptor hides a header of the server and compresses its responses. Try:
#   curl -i --compressed http://response-adaptor.localhost:8080/orders
#     server answers X-Server: 9001
#     Content-Encoding: gzip
#     Vary: Accept-Encoding
#     X-Frame-Options: DENY
#     no X-Server
#     server gets GET /orders
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: response-adaptor
spec:
  port: 8080
  rules:
    - host: response-adaptor.localhost
      paths:
        - pathPrefix: /
          backend: response-adaptor
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: response-adaptor
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001

    - name: tidy
      kind: ResponseAdaptor
      header:
        del: [X-Server]
        set:
          X-Frame-Options: DENY
      compress: gzip
