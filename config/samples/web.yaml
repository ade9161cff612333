# The HTTPServer that routes to the other samples. Try:
#   curl http://127.0.0.1:8080/  # the echo servers, in turn (round-robin.yaml)
#     200
#   curl 'http://127.0.0.1:8080/api/v1/users?id=7'  # rewritten
#     server gets GET /v1/users?id=7
#   curl -X DELETE http://127.0.0.1:8080/hello  # /hello is for GET, so the last path takes it
#     200
#   curl http://api.localhost:8080/  # another host, another pipeline (mock.yaml)
#     200
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: web
spec:
  port: 8080
  rules:
    # Rules are tried in order; this one only for requests to that host.
    - host: api.localhost
      paths:
        - backend: hello
    # No host: every other request. Paths are tried in order as well, so the shortest prefix comes last.
    - paths:
        - path: /hello
          methods: [GET, HEAD]
          backend: hello
        - pathPrefix: /api/
          rewriteTarget: /
          backend: echo
        - pathPrefix: /limited
          backend: limited
        - pathPrefix: /canary
          backend: canary
        - pathPrefix: /fragile
          backend: fragile
        - pathPrefix: /service
          backend: by-service
        - pathPrefix: /shop.Orders/
          backend: grpc
        - pathPrefix: /
          backend: echo
          setHeaders:
            X-Client: $remote_addr
