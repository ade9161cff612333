Pipeline/default/shop:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning SuspiciousValue spec.filters[0].basicAuth.users: key "auth" of Secret default/users has an entry on line
      2 that is skipped, because it is not `name:hash`; write it with `htpasswd -B`
