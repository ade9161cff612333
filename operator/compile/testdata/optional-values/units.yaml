pipeline/default/shop:
  from: Pipeline/default/shop
  flow:
    - {filter: pages}
    - {filter: copy}
    - {filter: proxy, jumpIf: {serverError: spare}}
    - {filter: END}
    - {filter: spare}
  filters:
    - {name: pages, kind: ErrorPages, pages: [{codes: [404], from: any, body: "${status} ${status_text}\n", contentType: text/plain; charset=utf-8}]}
    - {name: copy, kind: Mirror, upstreams: {'pools[0]': 'upstream/default/shop/copy/pools[0]'}, pools: [{}]}
    - {name: proxy, kind: Proxy, upstreams: {'pools[0]': 'upstream/default/shop/proxy/pools[0]'}, pools: [{}]}
    - {name: spare, kind: Fallback, mockCode: 503}
upstream/default/shop/copy/pools[0]:
  from: Pipeline/default/shop
  title: copy#mirror
  servers:
    - {scheme: https, host: 10.0.0.2, port: 443}
upstream/default/shop/proxy/pools[0]:
  from: Pipeline/default/shop
  title: proxy#main
  servers:
    - {scheme: http, host: 10.0.0.1, port: 80}
