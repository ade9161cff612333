pipeline/default/names:
  from: Pipeline/default/names
  flow:
    - {filter: copy, namespace: users}
    - {filter: build}
  filters:
    - {name: copy, kind: RequestBuilder, protocol: http, sourceNamespace: DEFAULT}
    - {name: build, kind: ResponseBuilder, protocol: http, template: 'body: {{ .requests.user.Host }} {{ .requests.users.Hots }}'}
