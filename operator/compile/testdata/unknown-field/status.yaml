HTTPServer/default/web:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning UnknownField spec.keepAliveTimout: there is no field `keepAliveTimout` here, so it has no effect; did
      you mean `keepAliveTimeout`?
Pipeline/default/api:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - 'warning NotYetActive spec.filters[0].pools[0].serverTags: `serverTags` is not supported yet and has no effect'
