listener/default/*:8443:
  from: HTTPServer/default/acme
  port: 8443
  protocol: https
  tls:
    defaultCertificate: null
listener/default/*:8444:
  from: HTTPServer/default/none
  port: 8444
  protocol: https
  tls:
    defaultCertificate: null
listener/default/*:8445:
  from: HTTPServer/default/plain
  port: 8445
owner/HTTPServer/default/acme:
  from: HTTPServer/default/acme
  listener: listener/default/*:8443
owner/HTTPServer/default/none:
  from: HTTPServer/default/none
  listener: listener/default/*:8444
owner/HTTPServer/default/plain:
  from: HTTPServer/default/plain
  listener: listener/default/*:8445
pipeline/default/api:
  from: Pipeline/default/api
  flow:
    - {filter: mock}
  filters:
    - {name: mock, kind: Mock}
rule/HTTPServer/default/acme/0:
  from: HTTPServer/default/acme
  hosts:
    - {kind: exact, value: a.io}
  paths:
    - {pipeline: pipeline/default/api}
rule/HTTPServer/default/none/0:
  from: HTTPServer/default/none
  hosts:
    - {kind: exact, value: a.io}
  paths:
    - {pipeline: pipeline/default/api}
rule/HTTPServer/default/plain/0:
  from: HTTPServer/default/plain
  hosts:
    - {kind: exact, value: a.io}
  paths:
    - {pipeline: null}
