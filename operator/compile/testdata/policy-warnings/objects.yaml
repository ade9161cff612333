# proves: policies and pools that can never trigger are warnings, and the pipeline is compiled.
kind: Pipeline
metadata: {name: api}
spec:
  resilience:
    - {name: again, kind: Retry, waitDuration: 2s}
    - {name: soon, kind: TimeLimiter, timeoutDuration: 1s}
    - {name: fuse, kind: CircuitBreaker}
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - {servers: [{url: 'http://a.test'}], retryPolicy: again, timeLimiterPolicy: soon}
        - {servers: [{url: 'http://b.test'}], filter: {policy: ipHash, permil: 100}}
        - {servers: [{url: 'http://c.test'}], filter: {policy: ipHash, permil: 100}}
