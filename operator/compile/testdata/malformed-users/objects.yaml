# proves: a malformed line in a Secret is reported, and the unit is still sent, so that proxies keep the previous one.
kind: Secret
metadata: {name: users}
stringData: {auth: "ada:sesame\nbob\n"}
---
kind: Pipeline
metadata: {name: shop}
spec:
  filters:
    - {name: auth, kind: Validator, basicAuth: {users: {valueFrom: {secretKeyRef: {name: users, key: auth}}}}}
