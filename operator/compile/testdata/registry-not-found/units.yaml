endpoints/default/etcd/orders/2911497ebf728563:
  from: ServiceRegistry/default/etcd
  scheme: http
  discovery:
    - {registry: default/etcd, service: orders, known: false}
  addresses: []
pipeline/default/api:
  from: Pipeline/default/api
  flow:
    - {filter: proxy}
  filters:
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/api/proxy/pools[0]'}, pools: [{}]}
upstream/default/api/proxy/pools[0]:
  from: Pipeline/default/api
  title: proxy#main
  endpoints: endpoints/default/etcd/orders/2911497ebf728563
  balancer: weightedRandom
  selection:
    policy: weightedRoundRobin
    key: []
  servers:
    - {scheme: http, host: a.test, port: 80}
  tls:
    verify: false
