# A candidate pool takes the requests that its filter describes, the main pool the others. Try:
#   curl http://127.0.0.1:8080/canary
#     200
#   curl -H 'X-Canary: yes' http://127.0.0.1:8080/canary
#     from server 9003
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: canary
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        # The pool without `filter` is the main one.
        - servers:
            - url: http://127.0.0.1:9001
            - url: http://127.0.0.1:9002
        - filter:
            headers:
              X-Canary:
                exact: 'yes'
          servers:
            - url: http://127.0.0.1:9003
