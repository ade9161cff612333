pipeline/default/sound:
  from: Pipeline/default/sound, Filter/default/shared
  flow:
    - {filter: go}
    - {filter: shared}
  filters:
    - {name: go, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/sound/go/pools[0]'}, pools: [{failureCodes: [403]}]}
    - {name: shared, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/sound/shared/pools[0]'}, pools: [{}]}
upstream/default/sound/go/pools[0]:
  from: Pipeline/default/sound
  title: go#main
  servers:
    - {scheme: https, host: a.test, port: 443}
  tls:
    certificate: certificate
    key: key
upstream/default/sound/shared/pools[0]:
  from: Pipeline/default/sound, Filter/default/shared
  title: shared#main
  servers:
    - {scheme: https, host: b.test, port: 443}
  tls:
    ca: authority
