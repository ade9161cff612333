HTTPServer/default/web:
  conditions: Accepted False UnknownPolicy, ResolvedRefs False PipelineInvalid, Programmed False Refused
  findings:
    - >-
      error PipelineInvalid spec.rules[0].paths[0].backend: Pipeline default/api has errors:
      spec.filters[0].pools[0].retryPolicy: agian is not a policy of this pipeline; add it to `resilience` or correct
      the name
    - >-
      error UnknownPolicy spec.rules[0].paths[1].backendPool.retryPolicy: again is not a policy of this pipeline; add
      it to `resilience` or correct the name
    - >-
      warning RouteNeverMatches spec.rules[0].paths[1]: this path gets no requests, because earlier paths such as
      rules[0].paths[0] (any path) match all of them; move it up, or narrow those paths
Pipeline/default/api:
  conditions: Accepted False UnknownPolicy, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error UnknownPolicy spec.filters[0].pools[0].retryPolicy: agian is not a policy of this pipeline; add it to
      `resilience` or correct the name
    - >-
      error UnknownPolicy spec.filters[0].pools[0].circuitBreakerPolicy: again is a Retry, not a CircuitBreaker; add
      it to `resilience` or correct the name
    - >-
      warning PolicyWithoutEffect spec.resilience[0].name: no pool uses this policy; set `retryPolicy: again` in a
      pool
