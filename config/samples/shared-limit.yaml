# Each API key may send five requests a minute, however many proxies there are, and the server gets 1,000 a second at most.
# Try, six times, and watch the RateLimit header:
#   curl -i -H 'X-Api-Key: alice' http://quota.localhost:8080/
#     200
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: quota
spec:
  resilience:
    - name: capacity
      kind: RateLimiter
      scope: fleet
      limitForPeriod: 1000
      limitRefreshPeriod: 1s
  filters:
    # Clients can invent keys. In production, put a Validator first that only lets known ones pass.
    - name: limit
      kind: RateLimiter
      policies:
        - name: per-key
          scope: fleet
          limitBy:
            header: X-Api-Key
          limitForPeriod: 5
          limitRefreshPeriod: 1m
      defaultPolicyRef: per-key
      urls:
        - url:
            prefix: /
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
          rateLimiterPolicy: capacity
---
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: quota
spec:
  port: 8080
  rules:
    - host: quota.localhost
      paths:
        - pathPrefix: /
          backend: quota
