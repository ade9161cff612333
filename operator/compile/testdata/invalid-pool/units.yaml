listener/default/*:8080:
  from: HTTPServer/default/web
  port: 8080
owner/HTTPServer/default/web:
  from: HTTPServer/default/web
  listener: listener/default/*:8080
pipeline/default/GENERATED-web-0-1:
  from: HTTPServer/default/web
  identity: pipeline/default/GENERATED-web/*/good
  flow:
    - {filter: proxy}
  filters:
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/GENERATED-web-0-1/proxy/pools[0]'}, pools: [{}]}
rule/HTTPServer/default/web/0:
  from: HTTPServer/default/web
  paths:
    - {path: /bad, pipeline: null}
    - {path: /good, pipeline: pipeline/default/GENERATED-web-0-1}
upstream/default/GENERATED-web-0-1/proxy/pools[0]:
  from: HTTPServer/default/web
  title: proxy#main
  identity: upstream/default/GENERATED-web/*/good/proxy/main
  servers:
    - {scheme: http, host: a.test, port: 80}
