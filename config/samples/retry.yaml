# One of two servers always answers 503. The client does not notice, because Retry asks the other one. Try, several times:
#   curl http://retry.localhost:8080/
#     from server 9001
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: retry
spec:
  resilience:
    - name: again
      kind: Retry
      maxAttempts: 3
      waitDuration: 50ms
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            # The gateway itself plays the broken server.
            - url: http://127.0.0.1:8080/broken
            - url: http://127.0.0.1:9001
          retryPolicy: again
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: retry-broken
spec:
  filters:
    - name: broken
      kind: Mock
      rules:
        - match: {}
          code: 503
---
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: retry
spec:
  port: 8080
  rules:
    - host: retry.localhost
      paths:
        - pathPrefix: /broken
          backend: retry-broken
        - pathPrefix: /
          backend: retry
