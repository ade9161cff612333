# RemoteFilter lets a server of yours change requests and responses. Try:
#   curl http://remote-filter.localhost:8080/orders
#     server gets GET /v2/orders
#     server gets X-Plan: gold
#   curl http://remote-filter.localhost:8080/closed
#     403
#     X-Reason: closed
#     body Come back tomorrow.
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: remote-filter
spec:
  port: 8080
  rules:
    - host: remote-filter.localhost
      paths:
        - pathPrefix: /closed
          backend: remote-filter-closed
        - pathPrefix: /
          backend: remote-filter
---
# A stand-in for your server.
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: remote-filter-server
spec:
  address: 127.0.0.1
  port: 8082
  rules:
    - paths:
        - pathPrefix: /
          backend: remote-filter-server
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: remote-filter
spec:
  filters:
    - name: plan
      kind: RemoteFilter
      url: http://127.0.0.1:8082/plan
      timeout: 10s
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: remote-filter-closed
spec:
  filters:
    - name: closed
      kind: RemoteFilter
      url: http://127.0.0.1:8082/closed
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: remote-filter-server
spec:
  filters:
    - name: replies
      kind: Mock
      rules:
        - match:
            path: /plan
          code: 200
          body: '{"request": {"method": "GET", "path": "/v2/orders", "header": {"X-Plan": ["gold"]}}}'
        # 205 sends the response to the client at once. `body` is in base64.
        - match:
            path: /closed
          code: 205
          body: |
            {
              "request": {"method": "GET", "path": "/"},
              "response": {"statusCode": 403, "header": {"X-Reason": ["closed"]}, "body": "Q29tZSBiYWNrIHRvbW9ycm93Lg=="}
            }
