pipeline/default/shop:
  from: Pipeline/default/shop
  flow:
    - {filter: auth}
  filters:
    - {name: auth, kind: Validator, values: {Secret//users/auth: YWRhOnNlc2FtZQpib2IK}, basicAuth: {mode: FILE, users: {valueFrom: {secretKeyRef: {name: users, key: auth}}}, realm: Restricted}}
