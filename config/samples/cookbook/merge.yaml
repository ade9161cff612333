# Calls three services, and merges their responses into one object. For duplicate keys, the last value wins. Try:
#   curl http://merge.localhost:8080/api
#     body {"city":"Paris","name":"Ada","orders":2}
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: merge
spec:
  port: 8080
  rules:
    - host: merge.localhost
      paths:
        - pathPrefix: /api
          backend: merge
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: merge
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
        body: |
          {{mergeObject .responses.users.JSONBody .responses.orders.JSONBody .responses.profile.JSONBody | toRawJson}}
