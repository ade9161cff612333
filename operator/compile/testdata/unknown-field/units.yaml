listener/default/*:8080:
  from: HTTPServer/default/web
  port: 8080
owner/HTTPServer/default/web:
  from: HTTPServer/default/web
  listener: listener/default/*:8080
pipeline/default/api:
  from: Pipeline/default/api
  flow:
    - {filter: proxy}
  filters:
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/api/proxy/pools[0]'}, pools: [{serverTags: [a]}], maxRedirection: 3}
rule/HTTPServer/default/web/0:
  from: HTTPServer/default/web
  paths:
    - {pipeline: pipeline/default/api}
upstream/default/api/proxy/pools[0]:
  from: Pipeline/default/api
  title: proxy#main
  redirects: 3
  servers:
    - {scheme: http, host: a.test, port: 80}
