# BandwidthLimiter sends each response at 1 KiB a second. Try:
#   curl -i http://bandwidth-limiter.localhost:8080/download
#     server gets GET /download
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: bandwidth-limiter
spec:
  port: 8080
  rules:
    - host: bandwidth-limiter.localhost
      paths:
        - backend: bandwidth-limiter
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: bandwidth-limiter
spec:
  filters:
    - name: slowly
      kind: BandwidthLimiter
      bytesPerSecond: 1024
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
