HTTPServer/default/a: Accepted, ResolvedRefs, Programmed
HTTPServer/default/c:
  conditions: Accepted False PortSettingConflict, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error PortSettingConflict spec.trustedPeers: port 8080 has trustedPeers ["10.0.0.0/8","fd00::/8"] from
      HTTPServer default/a, but here it is []; use the same value, or choose another port
    - >-
      error PortSettingConflict spec.limits: port 8080 has limits
      {"connectionLifetime":3600000,"requestsInFlight":500} from HTTPServer default/a, but here it is
      {"requestsInFlight":5}; use the same value, or choose another port
HTTPServer/default/d:
  conditions: Accepted False UnknownProtectingField, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error UnknownProtectingField spec.limits.requestInFlight: there is no field `requestInFlight` here, and a
      similar one restricts access; did you mean `requestsInFlight`?
Pipeline/default/api: Accepted, ResolvedRefs, Programmed
