# Rewriter moves an API to another path and keeps outsiders away from /admin. Try:
#   curl -i 'http://rewriter.localhost:8080/api/users?page=2'
#     server gets GET /v2/users?page=2
#     server gets X-Original-URI: /api/users?page=2
#     X-Frame-Options: DENY
#   curl -i http://rewriter.localhost:8080//admin
#     403
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: rewriter
spec:
  port: 8080
  rules:
    - host: rewriter.localhost
      paths:
        - backend: rewriter
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: rewriter
spec:
  filters:
    - name: rules
      kind: Rewriter
      steps:
        - when:
            - { value: $uri, matches: ^/admin }
            - { value: $remote_addr, within: [10.0.0.0/8], not: true }
          do:
            - respond: { status: 403 }
        - when:
            - { value: $uri, matches: ^/api/(.*) }
          do:
            - path: /v2/$1
            - requestHeader: { name: X-Original-URI, value: $request_uri }
            - responseHeader: { name: X-Frame-Options, value: DENY }
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
