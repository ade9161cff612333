# wasm/body.ts answers without a server. Try:
#   curl http://wasm-body.localhost:8080/
#     Content-Type: text/plain
#     body I have a new body now
kind: HTTPServer
name: wasm-body
port: 8080
rules:
  - host: wasm-body.localhost
    paths:
      - pathPrefix: /
        backend: wasm-body
---
name: wasm-body
kind: Pipeline
filters:
  - name: wasm
    kind: WasmHost
    code: wasm/body.wasm
