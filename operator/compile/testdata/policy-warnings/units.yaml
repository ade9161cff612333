pipeline/default/api:
  from: Pipeline/default/api
  flow:
    - {filter: proxy}
  filters:
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/api/proxy/pools[0]', 'pools[1]': 'upstream/default/api/proxy/pools[1]', 'pools[2]': 'upstream/default/api/proxy/pools[2]'}, pools: [{}, {filter: {policy: ipHash, permil: 100}}, {filter: {policy: ipHash, permil: 100}}]}
upstream/default/api/proxy/pools[0]:
  from: Pipeline/default/api
  title: proxy#main
  retry:
    attempts: 3
    wait: 2000
    growth: 1
    jitter: 0
    codes: []
  timeLimit: 1000
  servers:
    - {scheme: http, host: a.test, port: 80}
upstream/default/api/proxy/pools[1]:
  from: Pipeline/default/api
  title: proxy#candidate#0
  identity: upstream/default/api/proxy/candidate:ipHash:b.test
  servers:
    - {scheme: http, host: b.test, port: 80}
upstream/default/api/proxy/pools[2]:
  from: Pipeline/default/api
  title: proxy#candidate#1
  identity: upstream/default/api/proxy/candidate:ipHash:c.test
  servers:
    - {scheme: http, host: c.test, port: 80}
