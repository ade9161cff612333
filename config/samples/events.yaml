# Server-sent events and other streamed responses: each chunk is forwarded as it arrives, to clients of HTTP/1.1
# and of HTTP/2. If a client disconnects, the server learns of it within a second. Try:
#   curl -N -H 'Accept: text/event-stream' http://events.localhost:8080/news  # events 1 to 3
#     server gets Accept: text/event-stream
#   curl -N -H 'Accept: text/event-stream' -H 'Last-Event-ID: 7' http://events.localhost:8080/news  # events 8 to 10
#     server gets Last-Event-ID: 7
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: events
spec:
  port: 8080
  rules:
    - host: events.localhost
      paths:
        - pathPrefix: /
          backend: news
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: news
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
          # Until the response starts. A stream may then be idle for `--upstream-idle` (5 min).
          timeout: 5s
