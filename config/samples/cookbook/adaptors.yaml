# Adapts requests and responses, so that newer clients can use an older server. Try:
#   curl http://adaptors.localhost:8080/users
#     server gets POST /apis/v2/users
#     server gets X-Api-Version: v2
#     server gets no X-Debug
#     X-Easegress-Pipeline: adaptors
#     Server: shop
#   curl -H 'X-Debug: 1' http://adaptors.localhost:8080/users
#     server gets no X-Debug
#   curl http://adaptors.localhost:8080/apis/v1/users
#     server gets GET /users
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: adaptors
spec:
  port: 8080
  rules:
    - host: adaptors.localhost
      paths:
        - pathPrefix: /apis/v1
          backend: adaptors-trim
        - pathPrefix: /
          backend: adaptors
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: adaptors
spec:
  flow:
    - filter: adapt-request
    - filter: adapt-response
    - filter: proxy
  filters:
    - name: adapt-request
      kind: RequestAdaptor
      host: shop.internal
      method: POST
      path:
        addPrefix: /apis/v2
      header:
        del: [X-Debug]
        set:
          X-Api-Version: v2
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
    - name: adapt-response
      kind: ResponseAdaptor
      # Before the Proxy, `finalHeader` also changes errors. A filter after the Proxy would not run for a 500.
      finalHeader:
        set:
          Server: shop
        add:
          X-Easegress-Pipeline: adaptors
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: adaptors-trim
spec:
  flow:
    - filter: adapt-request
    - filter: proxy
  filters:
    - name: adapt-request
      kind: RequestAdaptor
      path:
        trimPrefix: /apis/v1
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
