pipeline/default/canary:
  from: Pipeline/default/canary
  flow:
    - {filter: proxy}
  filters:
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/canary/proxy/pools[0]', 'pools[1]': 'upstream/default/canary/proxy/pools[1]'}, pools: [{failureCodes: [503]}, {filter: {policy: general, headers: {X-Canary: {exact: 'yes'}}}}]}
upstream/default/canary/proxy/pools[0]:
  from: Pipeline/default/canary
  title: proxy#main
  balancer: weightedRandom
  timeout: 90000
  serverMaxBodySize: 1024
  serverMaxHeaderFields: 2000
  maxIdleConnsPerHost: 8
  retry:
    attempts: 3
    wait: 500
    growth: 1
    jitter: 0
    codes: [503]
  servers:
    - {scheme: http, host: ::1, port: 9001, weight: 1}
    - {scheme: https, host: b.test, port: 443, path: /v2, weight: 3, keepHost: true}
upstream/default/canary/proxy/pools[1]:
  from: Pipeline/default/canary
  title: proxy#candidate#0
  setUpstreamHost: true
  serverMaxBodySize: -1
  serverMaxHeaderFields: 2000
  maxIdleConnsPerHost: 8
  proxyProtocol: v2
  identity: upstream/default/canary/proxy/candidate:x-canary-8d3bd6
  servers:
    - {scheme: http, host: 127.0.0.1, port: 9002}
