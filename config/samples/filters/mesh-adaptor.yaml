# MeshAdaptor marks the requests of a canary with a header, by which a pool then selects its servers. Try:
#   curl -H 'X-User: staff-ada' http://mesh-adaptor.localhost:8080/
#     server gets X-Mesh-Service-Canary: beta
#     from server 9002
#   curl -H 'X-User: ada' http://mesh-adaptor.localhost:8080/
#     server gets no X-Mesh-Service-Canary
#     from server 9001
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: mesh-adaptor
spec:
  port: 8080
  rules:
    - host: mesh-adaptor.localhost
      paths:
        - backend: mesh-adaptor
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: mesh-adaptor
spec:
  filters:
    - name: colour
      kind: MeshAdaptor
      serviceCanaries:
        - filter:
            headers:
              X-User: { prefix: staff- }
          header:
            set:
              X-Mesh-Service-Canary: beta
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
        - filter:
            headers:
              X-Mesh-Service-Canary: { exact: beta }
          servers:
            - url: http://127.0.0.1:9002
