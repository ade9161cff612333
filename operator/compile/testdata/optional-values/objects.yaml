# proves: a missing value that neither protects nor serves is a warning, and its pipeline runs without it.
kind: Pipeline
metadata: {name: shop}
spec:
  filters:
    - name: pages
      kind: ErrorPages
      pages: [{codes: [404], body: {valueFrom: {configMapKeyRef: {name: texts, key: 404.html}}}}]
    - name: copy
      kind: Mirror
      pools: [{servers: [{url: 'https://10.0.0.2'}]}]
      mtls: {rootCertBase64: {valueFrom: {secretKeyRef: {name: absent, key: ca.crt}}}}
    - name: proxy
      kind: Proxy
      pools:
        - servers: [{url: 'http://10.0.0.1'}]
          healthCheck: {uri: /, username: a, password: {valueFrom: {secretKeyRef: {name: absent, key: password}}}}
    - name: spare
      kind: Fallback
      mockCode: 503
      mockBody: {valueFrom: {configMapKeyRef: {name: texts, key: sorry}}}
  flow: [{filter: pages}, {filter: copy}, {filter: proxy, jumpIf: {serverError: spare}}, {filter: END}, {filter: spare}]
