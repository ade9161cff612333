pipeline/default/shop:
  from: Pipeline/default/shop
  flow:
    - {filter: proxy}
  filters:
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/shop/proxy/pools[0]'}, pools: [{}]}
upstream/default/shop/proxy/pools[0]:
  from: Pipeline/default/shop
  title: proxy#main
  retry:
    attempts: 3
    wait: 500
    growth: 1.5
    jitter: 0
    codes: []
  servers:
    - {scheme: http, host: 127.0.0.1, port: 9001}
