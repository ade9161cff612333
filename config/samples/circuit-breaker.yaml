# After one failure of the server, the gateway answers by itself for a minute. Try:
#   curl -i http://breaker.localhost:8080/  # from the server
#     500
#   curl -i http://breaker.localhost:8080/  # from the gateway, the server is not asked
#     503
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: breaker
spec:
  resilience:
    - name: fuse
      kind: CircuitBreaker
      # Too few for real traffic; the default is 100.
      slidingWindowSize: 1
      waitDurationInOpenState: 1m
    - name: in-time
      kind: TimeLimiter
      timeoutDuration: 10s
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            # The gateway itself plays the broken server.
            - url: http://127.0.0.1:8080/broken
          circuitBreakerPolicy: fuse
          timeLimiterPolicy: in-time
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: breaker-broken
spec:
  filters:
    - name: broken
      kind: Mock
      rules:
        - match: {}
          code: 500
---
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: breaker
spec:
  port: 8080
  rules:
    - host: breaker.localhost
      paths:
        - pathPrefix: /broken
          backend: breaker-broken
        - pathPrefix: /
          backend: breaker
