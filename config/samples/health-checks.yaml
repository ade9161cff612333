# Servers leave the pool when their health check or their requests fail. Change one port to an unused one, and the log
# says why that server is unhealthy. Try:
#   curl http://health.localhost:8080/
#     200
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: health
spec:
  port: 8080
  rules:
    - host: health.localhost
      paths:
        - pathPrefix: /
          backend: health
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: health
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
            - url: http://127.0.0.1:9002
          timeout: 5s
          loadBalance:
            policy: leastRequest
            slowStart: 30s
          healthCheck:
            uri: /healthz
            interval: 2s
            fails: 2
          outlierDetection:
            consecutiveFailures: 5
