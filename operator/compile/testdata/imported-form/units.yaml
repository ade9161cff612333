listener/default/*:8080:
  from: HTTPServer/default/web
  port: 8080
owner/HTTPServer/default/web:
  from: HTTPServer/default/web
  listener: listener/default/*:8080
pipeline/default/GENERATED-web-0-2:
  from: HTTPServer/default/web
  identity: pipeline/default/GENERATED-web/*/*
  flow:
    - {filter: proxy}
  filters:
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/GENERATED-web-0-2/proxy/pools[0]'}, pools: [{}]}
pipeline/default/checked:
  from: Pipeline/default/checked
  flow:
    - {filter: proxy}
  filters:
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/checked/proxy/pools[0]'}, pools: [{}]}
pipeline/default/plain:
  from: Pipeline/default/plain
  flow:
    - {filter: proxy}
  filters:
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/plain/proxy/pools[0]'}, pools: [{}]}
rule/HTTPServer/default/web/0:
  from: HTTPServer/default/web
  paths:
    - {pipeline: pipeline/default/plain}
    - {pipeline: pipeline/default/checked}
    - {pipeline: pipeline/default/GENERATED-web-0-2}
upstream/default/GENERATED-web-0-2/proxy/pools[0]:
  from: HTTPServer/default/web
  title: proxy#main
  identity: upstream/default/GENERATED-web/*/*/proxy/main
  servers:
    - {scheme: https, host: a.test, port: 443, verify: true}
  tls:
    verify: false
upstream/default/checked/proxy/pools[0]:
  from: Pipeline/default/checked
  title: proxy#main
  servers:
    - {scheme: https, host: c.test, port: 443}
  tls:
    ca: PEM
upstream/default/plain/proxy/pools[0]:
  from: Pipeline/default/plain
  title: proxy#main
  servers:
    - {scheme: https, host: 10.0.0.2, port: 8443}
  tls:
    verify: false
