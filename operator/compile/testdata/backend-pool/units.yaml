listener/default/*:8080:
  from: HTTPServer/shop/web
  port: 8080
owner/HTTPServer/shop/web:
  from: HTTPServer/shop/web
  listener: listener/default/*:8080
pipeline/shop/GENERATED-web-0-1:
  from: HTTPServer/shop/web
  title: shop/GENERATED-web-0-1
  identity: pipeline/shop/GENERATED-web/*/b
  flow:
    - {filter: proxy}
  filters:
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/shop/GENERATED-web-0-1/proxy/pools[0]'}, pools: [{}]}
rule/HTTPServer/shop/web/0:
  from: HTTPServer/shop/web
  paths:
    - {path: /a, pipeline: null}
    - {path: /b, pipeline: pipeline/shop/GENERATED-web-0-1}
upstream/shop/GENERATED-web-0-1/proxy/pools[0]:
  from: HTTPServer/shop/web
  title: proxy#main
  identity: upstream/shop/GENERATED-web/*/b/proxy/main
  servers:
    - {scheme: http, host: 127.0.0.1, port: 9001}
