# proves: a cluster runs no module from a ConfigMap unless custom filters are enabled.
# fleet: [{"name": "http", "port": 80}]
kind: Pipeline
metadata: {name: own}
spec:
  filters:
    - {name: own, kind: Custom, module: {valueFrom: {configMapKeyRef: {name: filters, key: own.ts}}}}
---
kind: ConfigMap
metadata: {name: filters}
data: {own.ts: 'export default {}'}
