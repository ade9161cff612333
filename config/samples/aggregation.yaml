# Calls three servers in parallel and combines their responses. Try:
#   curl http://home.localhost:8080/
#     body {"news":"9003","orders":"9002","users":"9001"}
#   curl -d 'x=1' http://home.localhost:8080/
#     body {"news":"9003","orders":"9002","users":"9001"}
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: home
spec:
  port: 8080
  rules:
    - host: home.localhost
      paths:
        - pathPrefix: /
          backend: page
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: page
spec:
  flow:
    - parallel:
        # Each branch has a namespace of its own, which starts with a copy of the client's request.
        branches:
          - - filter: users
              namespace: users
          - - filter: orders
              namespace: orders
          - - filter: news
              namespace: news
        timeout: 1s
      jumpIf:
        # A server failed or took longer than a second: go on with the responses of the others.
        branchFailed: page
    - filter: page
  filters:
    - name: users
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
    - name: orders
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9002
    - name: news
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9003
    - name: page
      kind: ResponseBuilder
      template: |
        {{- $page := dict }}
        {{- range $name, $response := .responses }}
        {{- if eq $response.StatusCode 200 }}{{ $_ := set $page $name $response.JSONBody.server }}{{ end }}
        {{- end }}
        headers:
          Content-Type: [application/json]
        # toJson twice: the body is JSON inside a YAML string.
        body: {{ $page | toJson | toJson }}
