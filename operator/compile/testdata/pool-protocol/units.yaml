endpoints/default/shop/80:
  from: Service/default/shop
  scheme: http
  protocol: http2
  addresses: []
pipeline/default/grpc:
  from: Pipeline/default/grpc
  flow:
    - {filter: proxy}
  filters:
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/grpc/proxy/pools[0]', 'pools[1]': 'upstream/default/grpc/proxy/pools[1]', 'pools[2]': 'upstream/default/grpc/proxy/pools[2]'}, pools: [{}, {filter: {policy: general, headers: {X-Canary: {exact: 'yes'}}}}, {filter: {policy: general, headers: {X-Shop: {exact: 'yes'}}}}]}
upstream/default/grpc/proxy/pools[0]:
  from: Pipeline/default/grpc
  title: proxy#main
  servers:
    - {scheme: http, protocol: http2, host: 127.0.0.1, port: 9001, path: /v1}
    - {scheme: http, protocol: http2, host: a.test, port: 80}
    - {scheme: http, host: a.test, port: 80}
upstream/default/grpc/proxy/pools[1]:
  from: Pipeline/default/grpc
  title: proxy#candidate#0
  protocol: auto
  identity: upstream/default/grpc/proxy/candidate:x-canary-8d3bd6
  servers:
    - {scheme: https, host: b.test, port: 443}
upstream/default/grpc/proxy/pools[2]:
  from: Pipeline/default/grpc
  title: proxy#candidate#1
  endpoints: endpoints/default/shop/80
  identity: upstream/default/grpc/proxy/candidate:x-shop-d1953d
  servers: []
