# Plain forwarding to two servers in turn. Try, twice:
#   curl http://127.0.0.1:8080/
#     200
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: echo
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
            - url: http://127.0.0.1:9002
          loadBalance:
            policy: roundRobin
          timeout: 5s
