HTTPServer/default/web:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning UnknownField spec.keepAliveTimout: there is no field `keepAliveTimout` here, so it has no effect; did
      you mean `keepAliveTimeout`?
Pipeline/default/api:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning PoolSettingIgnored spec.filters[0].pools[0].serverTags: `serverTags` has no effect without a registry;
      set `serviceRegistry`
