# proves: Easegress's own form means the same, but its https servers stay unverified, with a warning, unless mtls is stated.
kind: HTTPServer
name: web
port: 8080
rules: [{paths: [{backend: plain}, {backend: checked}, {backendPool: {servers: [{url: 'https://a.test'}]}}]}]
---
kind: Pipeline
name: plain
filters: [{name: proxy, kind: Proxy, pools: [{servers: [{url: 'https://10.0.0.2:8443'}]}]}]
---
kind: Pipeline
name: checked
filters:
  - name: proxy
    kind: Proxy
    pools: [{servers: [{url: 'https://c.test'}]}]
    mtls: {rootCertBase64: UEVN}
