# What the access log says about each route. Try these, and watch the output of the gateway:
#   curl -H 'X-Tenant: acme' http://logs.localhost:8080/orders  # a line in the format of the path
#     200
#   curl http://logs.localhost:8080/healthz  # no line
#     200
#   curl http://logs.localhost:8080/logo.png  # a line for one request in ten
#     200
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: logged
spec:
  port: 8080
  accessLog:
    sampleRate: 0.1
    keepStatuses: [429, 5xx]
    keepSlowerThan: 500ms
  rules:
    - host: logs.localhost
      paths:
        - path: /healthz
          backend: logged
          accessLog:
            enabled: false
        - pathPrefix: /orders
          backend: logged
          accessLog:
            sampleRate: 1
          accessLogFormat: '{{Time}} {{Method}} {{Path}} {{StatusCode}} {{Duration}} tenant="{{ReqHeader.X-Tenant}}"'
        - pathPrefix: /
          backend: logged
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: logged
spec:
  filters:
    - name: answer
      kind: Mock
      rules:
        - match: {}
          code: 200
          body: "OK\n"
