HTTPServer/default/a: Accepted, ResolvedRefs, Programmed
HTTPServer/default/b:
  conditions: Accepted False PortSettingConflict, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error PortSettingConflict spec.tls.clientAuth: port 8443 has clientAuth optional from HTTPServer default/a, but
      here it is required; use the same value, or choose another port
Pipeline/default/api: Accepted, ResolvedRefs, Programmed
