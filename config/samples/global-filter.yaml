# A GlobalFilter runs before (or after) the pipeline of every route of a server. Here: one request a second for the
# whole host, whatever the path. Try, twice in quick succession:
#   curl -i http://guarded.localhost:8080/
#     200
apiVersion: easegress.megaease.com/v1alpha1
kind: GlobalFilter
metadata:
  name: one-a-second
spec:
  beforePipeline:
    filters:
      - name: limit
        kind: RateLimiter
        policies:
          - name: one
            timeoutDuration: 0s
            limitRefreshPeriod: 1s
            limitForPeriod: 1
        urls:
          - url:
              prefix: /
            policyRef: one
---
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: guarded
spec:
  port: 8080
  globalFilter: one-a-second
  rules:
    - host: guarded.localhost
      # Only this machine.
      ipFilter:
        allowIPs: [127.0.0.0/8, '::1']
      paths:
        - pathPrefix: /
          backend: echo
