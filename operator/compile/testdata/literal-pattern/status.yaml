HTTPServer/default/b:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning LiteralPattern spec.rules[0].host: `host` is "(www|api).b.io", which is compared as plain text, not as a
      regular expression; use `hostRegexp: ^(www|api).b.io$`
    - >-
      warning LiteralPattern spec.rules[0].paths[0].path: `path` is "/users/{id}", which is compared as plain text,
      not as a regular expression; use `pathRegexp: ^/users/(?P<id>[^/]+)$`
Ingress/default/a:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning LiteralPattern metadata.annotations["easegress.ingress.kubernetes.io/rewrite-target"]: is "/v2/$2", but
      `$` has no special meaning here; use `/v2`, which replaces `path` and keeps the rest
    - >-
      warning LiteralPattern spec.rules[0].http.paths[0].path: `path` is "/api(/|$)(.*)", which is compared as plain
      text, not as a regular expression; use `path: /api` with `pathType: Prefix`
Pipeline/default/m: Accepted, ResolvedRefs, Programmed
