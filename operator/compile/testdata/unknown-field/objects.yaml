# proves: an unknown field is a warning that names the nearest known one, a known one without machinery says so.
kind: HTTPServer
metadata: {name: web}
spec:
  port: 8080
  keepAliveTimout: 5s
  rules: [{paths: [{backend: api}]}]
---
kind: Pipeline
metadata: {name: api}
spec:
  filters:
    - {name: proxy, kind: Proxy, maxRedirection: 3, pools: [{servers: [{url: 'http://a.test'}], serverTags: [a]}]}
