HTTPServer/default/a: Accepted, ResolvedRefs, Programmed
HTTPServer/default/b:
  conditions: Accepted False PortSettingConflict, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error PortSettingConflict spec.tls: port 8443 has tls {"minVersion":"TLSv1.3"} from HTTPServer default/a, but
      here it is {"minVersion":"TLSv1.2"}; use the same value, or choose another port
Pipeline/default/api: Accepted, ResolvedRefs, Programmed
