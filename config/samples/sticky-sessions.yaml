# A cookie keeps each client on the server that answered first. Try, several times:
#   curl -b /tmp/cookies -c /tmp/cookies http://sticky.localhost:8080/
#     200
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: sticky
spec:
  port: 8080
  rules:
    - host: sticky.localhost
      paths:
        - pathPrefix: /
          backend: sticky
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: sticky
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
            - url: http://127.0.0.1:9002
          loadBalance:
            stickySession:
              mode: DurationBased
              lbCookieExpire: 30m
              lbCookieSameSite: Lax
