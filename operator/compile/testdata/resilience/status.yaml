Pipeline/default/shop:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning PolicyWithoutEffect spec.resilience[3].timeoutDuration: 0 disables the limit; set a duration such as
      `5s`
