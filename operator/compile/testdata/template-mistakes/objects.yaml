# proves: a mistake in a template is found when its filter is applied, with line and column, and so is a missing one.
kind: Pipeline
metadata: {name: line}
spec:
  filters:
    - name: build
      kind: ResponseBuilder
      template: |
        statusCode: 200
        body: {{ uper .req.Body }}
    - {name: none, kind: DataBuilder, dataKey: a}
    - {name: both, kind: RequestBuilder, sourceNamespace: a, template: "body: a"}
    - {name: open, kind: ResultBuilder, template: "<% if .a %>result1", leftDelim: "<%", rightDelim: "%>"}
---
# A template that is valid is served, with a warning for a field or a namespace that does not exist.
kind: Pipeline
metadata: {name: names}
spec:
  flow: [{filter: copy, namespace: users}, {filter: build}]
  filters:
    - {name: copy, kind: RequestBuilder, sourceNamespace: DEFAULT}
    - {name: build, kind: ResponseBuilder, template: "body: {{ .requests.user.Host }} {{ .requests.users.Hots }}"}
