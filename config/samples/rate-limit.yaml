# Three requests per ten seconds, the others get 429. Try, five times:
#   curl -i http://127.0.0.1:8080/limited
#     200
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: limited
spec:
  filters:
    - name: limit
      kind: RateLimiter
      policies:
        - name: slow
          timeoutDuration: 0s
          limitRefreshPeriod: 10s
          limitForPeriod: 3
      defaultPolicyRef: slow
      urls:
        - url:
            prefix: /limited
    # A separate Filter object, shared with other pipelines (shared-filter.yaml).
    - name: proxy
      filterRef:
        name: echo-proxy
