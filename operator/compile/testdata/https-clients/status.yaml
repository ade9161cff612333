HTTPServer/default/a: Accepted, ResolvedRefs, Programmed
HTTPServer/default/b:
  conditions: Accepted False PortSettingConflict, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error PortSettingConflict spec.caCertBase64: port 8443 has caCertBase64 47452348bcd2190e3be1ab61c4b98e46 from
      HTTPServer default/a, but here it is dcc8e1b4eccc03785351547a059612bc; use the same value, or choose another
      port
Pipeline/default/api: Accepted, ResolvedRefs, Programmed
