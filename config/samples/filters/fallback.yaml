# Fallback answers in place of a server that is down. Try:
#   curl http://fallback.localhost:8080/
#     server 9009 is down
#     Content-Type: text/html
#     body <p>We are back in a few minutes.</p>
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: fallback
spec:
  port: 8080
  rules:
    - host: fallback.localhost
      paths:
        - pathPrefix: /
          backend: fallback
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: fallback
spec:
  flow:
    - filter: proxy
      jumpIf: { unavailable: sorry, '': END }
    - filter: sorry
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9009 # nothing listens there
    - name: sorry
      kind: Fallback
      mockCode: 200
      mockHeaders:
        Content-Type: text/html
      mockBody: <p>We are back in a few minutes.</p>
