# Some services are down: the response contains the results of the others. If all are down, its status is 503. Try:
#   curl http://partial.localhost:8080/some
#     server 9009 is down
#     body [{"orders":2},{"city":"Paris"}]
#   curl http://partial.localhost:8080/none
#     server 9009 is down
#     503
#     body []
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: partial
spec:
  port: 8080
  rules:
    - host: partial.localhost
      paths:
        - pathPrefix: /some
          backend: partial
        - pathPrefix: /none
          backend: partial-none
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: partial
spec:
  flow:
    - filter: copy-request
      namespace: users
    - filter: copy-request
      namespace: orders
    - filter: copy-request
      namespace: profile
    - filter: users
      namespace: users
      # Without the jumps, the first failure would end the pipeline.
      jumpIf: { unavailable: orders }
    - filter: orders
      namespace: orders
      jumpIf: { unavailable: profile }
    - filter: profile
      namespace: profile
      jumpIf: { unavailable: build-response }
    - filter: build-response
  filters:
    - name: copy-request
      kind: RequestBuilder
      sourceNamespace: DEFAULT
    - name: users
      kind: Proxy
      pools:
        - servers:
            # Nobody listens on this port.
            - url: http://127.0.0.1:9009
          # Without a timeout, a service that hangs would hold up the whole response.
          timeout: 1s
    - name: orders
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004/orders
          timeout: 1s
    - name: profile
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004/profile
          timeout: 1s
    - name: build-response
      kind: ResponseBuilder
      template: |
        statusCode: {{$code := 503}}{{range $resp := .responses}}{{if eq $resp.StatusCode 200}}{{$code = 200}}{{break}}{{end}}{{end}}{{$code}}
        body: |
          {{$first := true -}}
          [{{range $resp := .responses -}}
            {{if eq $resp.StatusCode 200 -}}
              {{if not $first}},{{end}}{{$resp.Body}}{{$first = false -}}
            {{- end}}
          {{- end}}]
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: partial-none
spec:
  flow:
    - filter: copy-request
      namespace: users
    - filter: copy-request
      namespace: orders
    - filter: users
      namespace: users
      jumpIf: { unavailable: orders }
    - filter: orders
      namespace: orders
      jumpIf: { unavailable: build-response }
    - filter: build-response
  filters:
    - name: copy-request
      kind: RequestBuilder
      sourceNamespace: DEFAULT
    - name: users
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9009
          timeout: 1s
    - name: orders
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9009
          timeout: 1s
    - name: build-response
      kind: ResponseBuilder
      template: |
        statusCode: {{$code := 503}}{{range $resp := .responses}}{{if eq $resp.StatusCode 200}}{{$code = 200}}{{break}}{{end}}{{end}}{{$code}}
        body: |
          {{$first := true -}}
          [{{range $resp := .responses -}}
            {{if eq $resp.StatusCode 200 -}}
              {{if not $first}},{{end}}{{$resp.Body}}{{$first = false -}}
            {{- end}}
          {{- end}}]
