# The same kinds as Easegress itself writes them: name and fields at top level. Try:
#   curl http://easegress.localhost:8080/users/7
#     server gets GET /7
#   curl -i 'http://easegress.localhost:8080/users/7?debug=1'  # another pipeline, by a query parameter
#     200
#   curl http://easegress.localhost:8080/status
#     200
#   curl -i -X DELETE http://easegress.localhost:8080/status  # the path is there, the method is not
#     405
#   curl -i http://easegress.localhost:8080/other  # this server has the host and no such path
#     404
kind: HTTPServer
name: easegress-form
port: 8080
rules:
  - hosts:
      - value: easegress.localhost
    paths:
      - pathRegexp: ^/users/([0-9]+)$
        queries:
          - key: debug
            values: ['1']
        backend: hello
      - pathRegexp: ^/users/([0-9]+)$
        rewriteTarget: /$1
        # A pool in place of a pipeline.
        backendPool:
          servers:
            - url: http://127.0.0.1:9001
              weight: 1
            - url: http://127.0.0.1:9002
              weight: 3
          loadBalance:
            policy: weightedRandom
      - path: /status
        methods: [GET]
        backend: easegress-pipeline
---
kind: Pipeline
name: easegress-pipeline
flow:
  - filter: proxy
filters:
  - name: proxy
    kind: Proxy
    pools:
      - servers:
          - url: http://127.0.0.1:9001
