Pipeline/default/unwritten: Accepted, ResolvedRefs, Programmed
Pipeline/default/written:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning FilterMisplaced spec.filters[1]: Proxy proxy has no request to send, unless an earlier pipeline fills
      the namespace a; give its node a `request`
