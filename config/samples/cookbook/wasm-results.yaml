# wasm/results.ts returns 1 for requests without credentials, which ends the flow. Try:
#   curl http://wasm-results.localhost:8080/
#     401
#     no body
#   curl -H 'Authorization: abc' http://wasm-results.localhost:8080/
#     server gets Authorization: abc
kind: HTTPServer
name: wasm-results
port: 8080
rules:
  - host: wasm-results.localhost
    paths:
      - pathPrefix: /
        backend: wasm-results
---
name: wasm-results
kind: Pipeline
flow:
  - filter: wasm
    jumpIf: { wasmResult1: END }
  - filter: proxy
filters:
  - name: wasm
    kind: WasmHost
    code: wasm/results.wasm
  - name: proxy
    kind: Proxy
    pools:
      - servers:
          - url: http://127.0.0.1:9001
