pipeline/default/shop:
  from: Pipeline/default/shop
  flow:
    - {filter: proxy}
  filters:
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/shop/proxy/pools[0]', 'pools[1]': 'upstream/default/shop/proxy/pools[1]'}, pools: [{failureCodes: [500, 503]}, {filter: {policy: general, headers: {X-Canary: {exact: 'yes'}}}}]}
upstream/default/shop/proxy/pools[0]:
  from: Pipeline/default/shop
  title: proxy#main
  retry:
    attempts: 5
    wait: 1000
    growth: 1.5
    jitter: 0.5
    anyMethod: true
    codes: [500, 503]
  breaker:
    window: seconds
    size: 30
    minimum: 20
    failureRate: 50
    slowRate: 100
    slowMs: 60000
    openMs: 60000
    trials: 10
    trialMs: 0
    codes: [500, 503]
  timeLimit: 5000
  servers:
    - {scheme: http, host: 127.0.0.1, port: 9001}
upstream/default/shop/proxy/pools[1]:
  from: Pipeline/default/shop
  title: proxy#candidate#0
  identity: upstream/default/shop/proxy/candidate:x-canary-8d3bd6
  servers:
    - {scheme: http, host: 127.0.0.1, port: 9002}
