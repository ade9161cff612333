# proves: a malformed line in a Secret is a warning, and the unit is still sent for the other users.
kind: Secret
metadata: {name: users}
stringData: {auth: "ada:sesame\nbob\n"}
---
kind: Pipeline
metadata: {name: shop}
spec:
  filters:
    - {name: auth, kind: Validator, basicAuth: {users: {valueFrom: {secretKeyRef: {name: users, key: auth}}}}}
