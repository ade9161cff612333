# A Filter is one filter for several pipelines, which name it by `filterRef` (rate-limit.yaml does). Try:
#   curl http://127.0.0.1:8080/limited
#     200
apiVersion: easegress.megaease.com/v1alpha1
kind: Filter
metadata:
  name: echo-proxy
spec:
  kind: Proxy
  pools:
    - servers:
        - url: http://127.0.0.1:9001
        - url: http://127.0.0.1:9002
