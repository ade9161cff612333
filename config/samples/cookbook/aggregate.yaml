# Calls three services, and merges their responses into one list. Try:
#   curl http://aggregate.localhost:8080/api
#     Content-Type: application/json
#     body [{"name":"Ada","city":"London"}, {"orders":2}, {"city":"Paris"}]
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: aggregate
spec:
  port: 8080
  rules:
    - host: aggregate.localhost
      paths:
        - pathPrefix: /api
          backend: aggregate
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: aggregate
spec:
  flow:
    # A node with a `request` ends the flow unless its service answers with 2xx.
    - filter: users
      namespace: users
      request: { path: /api, copyHeaders: [Authorization] }
    - filter: orders
      namespace: orders
      request: { path: /api, copyHeaders: [Authorization] }
    - filter: profile
      namespace: profile
      request: { path: /api, copyHeaders: [Authorization] }
    - filter: build-response
  filters:
    - name: users
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004/users
    - name: orders
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004/orders
    - name: profile
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004/profile
    - name: build-response
      kind: ResponseBuilder
      template: |
        statusCode: 200
        headers:
          Content-Type: [application/json]
        body: |
          [{{or .responses.users.Body "null"}}, {{or .responses.orders.Body "null"}}, {{or .responses.profile.Body "null"}}]
