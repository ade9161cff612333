HTTPServer/default/a: Accepted, ResolvedRefs, Programmed
HTTPServer/default/b:
  conditions: Accepted False PortSettingConflict, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error PortSettingConflict spec.address: port 8080 has address empty from HTTPServer default/a, but here it is
      127.0.0.1; use the same value, or choose another port
    - >-
      error PortSettingConflict spec.keepAliveTimeout: port 8080 has keepAliveTimeout 1m15s from HTTPServer default/a,
      but here it is 30s; use the same value, or choose another port
HTTPServer/default/c:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning HostConflict spec.rules[0].host: HTTPServer default/b also serves c.io on port 8080 and takes
      precedence, so this rule gets no requests for it
Pipeline/default/api: Accepted, ResolvedRefs, Programmed
