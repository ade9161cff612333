# proves: a filter takes values from Secrets of its own namespace; one that cannot be had refuses the pipeline and says why.
kind: Pipeline
metadata: {name: sound}
spec:
  filters:
    - name: go
      kind: Proxy
      pools: [{servers: [{url: https://a.test}], failureCodes: [403]}]
      mtls:
        certBase64: {valueFrom: {secretKeyRef: {name: client, key: tls.crt}}}
        keyBase64: {valueFrom: {secretKeyRef: {name: client, key: tls.key}}}
    - {name: shared, filterRef: {name: shared}}
---
kind: Filter
metadata: {name: shared}
spec:
  kind: Proxy
  pools: [{servers: [{url: https://b.test}]}]
  mtls: {rootCertBase64: {valueFrom: {secretKeyRef: {name: client, key: ca.crt}}}}
---
apiVersion: v1
kind: Secret
metadata: {name: client}
data: {tls.crt: Y2VydGlmaWNhdGU=, tls.key: a2V5}
stringData: {ca.crt: authority}
---
kind: Pipeline
metadata: {name: broken}
spec:
  filters:
    - name: go
      kind: Proxy
      pools: [{servers: [{url: https://a.test}]}]
      mtls:
        certBase64: {valueFrom: {secretKeyRef: {name: nothing, key: tls.crt}}}
        keyBase64: {valueFrom: {secretKeyRef: {name: client, key: tls.kye}}}
        rootCertBase64: {valueFrom: {secretKeyRef: {name: client, key: ca.crt, namespace: theirs}}}
---
kind: Pipeline
metadata: {name: without-key}
spec: {filters: [{name: go, kind: Proxy, mtls: {rootCertBase64: {valueFrom: {secretKeyRef: {name: client}}}}}]}
---
kind: Pipeline
metadata: {name: seen-by-clients}
spec:
  filters:
    - {name: say, kind: Mock, rules: [{match: {}, code: 200, body: {valueFrom: {secretKeyRef: {name: a, key: b}}}}]}
