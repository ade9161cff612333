HTTPServer/default/web:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning RouteNeverMatches spec.rules[0].paths[1]: this path gets no requests, because earlier paths such as
      rules[0].paths[0] (any path) match all of them; move it up, or narrow those paths
    - >-
      warning RouteNeverMatches spec.rules[0].paths[2]: this path gets no requests, because earlier paths such as
      rules[0].paths[0] (any path) match all of them; move it up, or narrow those paths
Pipeline/default/checked: Accepted, ResolvedRefs, Programmed
Pipeline/default/plain:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning TlsNotVerified spec.filters[0].pools[0]: certificates of addresses and of servers in the cluster are not
      verified, as in Easegress without `mtls`; set `mtls: {}`, with `rootCertBase64` if you use your own CA
