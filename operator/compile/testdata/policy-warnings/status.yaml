Pipeline/default/api:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning PolicyWithoutEffect spec.resilience[2].name: no pool uses this policy; set `circuitBreakerPolicy: fuse`
      in a pool
    - >-
      warning PolicyConflict spec.filters[0].pools[0].retryPolicy: again waits 2s before its first retry, but
      TimeLimiter soon ends the request after 1s; set a shorter `waitDuration` or a longer `timeoutDuration`
    - >-
      warning PoolNeverSelected spec.filters[0].pools[2].filter.permil: pools[1] already takes the first 100 of 1,000
      by the same hash; add the shares up, as in `permil: 200`
