# A request is checked and changed before a server gets it; one that fails the check is answered at once. Try:
#   curl -H 'Content-Type: application/json' -d '{}' http://flow.localhost:8080/end
#     server gets X-Plan: gold
#   curl http://flow.localhost:8080/end
#     400
#     no body
#   curl -H 'Content-Type: application/json' -d '{}' http://flow.localhost:8080/text
#     server gets X-Plan: gold
#   curl http://flow.localhost:8080/text
#     400
#     body Please send JSON.
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: flow
spec:
  port: 8080
  rules:
    - host: flow.localhost
      paths:
        - pathPrefix: /end
          backend: flow-end
        - pathPrefix: /text
          backend: flow-text
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: flow-end
spec:
  flow:
    - filter: only-json
      jumpIf: { invalid: END }
    - filter: add-plan
    - filter: proxy
  filters:
    - name: only-json
      kind: Validator
      headers:
        Content-Type:
          regexp: ^application/json *(;|$)
    - name: add-plan
      kind: RequestAdaptor
      header:
        set:
          X-Plan: gold
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: flow-text
spec:
  flow:
    - filter: only-json
      jumpIf: { invalid: refuse }
    - filter: add-plan
    - filter: proxy
    # Without it, the response of the server would be replaced as well.
    - filter: END
    - filter: refuse
  filters:
    - name: only-json
      kind: Validator
      headers:
        Content-Type:
          regexp: ^application/json *(;|$)
    - name: add-plan
      kind: RequestAdaptor
      header:
        set:
          X-Plan: gold
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
    - name: refuse
      kind: ResponseBuilder
      template: |
        statusCode: 400
        body: Please send JSON.
