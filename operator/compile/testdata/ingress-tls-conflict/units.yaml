certificate/default/a/tls:
  from: Secret/default/a
  names: a.io
  notAfter: '2126-01-01'
certificate/other/b/tls:
  from: Secret/other/b
  names: ''
  notAfter: '2126-01-01'
listener/default/*:8080:
  from: IngressClass//easegress
  port: 8080
listener/default/*:8443:
  from: IngressClass//easegress
  port: 8443
  protocol: https
  tls:
    defaultCertificate: null
owner/Ingress/http/a.io:
  from: Ingress/default/web, Ingress/other/thief
  rules:
    - rule/Ingress/default/web/a.io/redirect
    - rule/Ingress/other/thief/a.io
owner/Ingress/https/a.io:
  from: Ingress/default/web, Ingress/other/thief
  rules:
    - rule/Ingress/default/web/a.io
    - rule/Ingress/other/thief/a.io
  certificates:
    - certificate/default/a/tls
    - certificate/other/b/tls
  certifiers:
    - default
    - other
rule/Ingress/default/web/a.io:
  from: Ingress/default/web
  hosts:
    - {kind: exact, value: a.io}
  paths:
    - {pathPrefix: /, pipeline: null}
rule/Ingress/default/web/a.io/redirect:
  from: Ingress/default/web
  hosts:
    - {kind: exact, value: a.io}
  paths:
    - {pathPrefix: /, pipeline: null, redirect: {status: 308, port: 8443}}
rule/Ingress/other/thief/a.io:
  from: Ingress/other/thief
  hosts:
    - {kind: exact, value: a.io}
  paths:
    - {pathPrefix: /thief, pipeline: null}
