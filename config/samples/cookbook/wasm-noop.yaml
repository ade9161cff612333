# The smallest WebAssembly module, wasm/noop.ts, changes nothing. Try:
#   curl -H 'X-User: ada' -d 'hello' http://wasm-noop.localhost:8080/orders?a=1
#     server gets POST /orders?a=1
#     server gets X-User: ada
#     server gets body hello
kind: HTTPServer
name: wasm-noop
port: 8080
rules:
  - host: wasm-noop.localhost
    paths:
      - pathPrefix: /
        backend: wasm-noop
---
name: wasm-noop
kind: Pipeline
filters:
  - name: wasm
    kind: WasmHost
    code: wasm/noop.wasm
  - name: proxy
    kind: Proxy
    pools:
      - servers:
          - url: http://127.0.0.1:9001
