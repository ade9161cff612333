Pipeline/default/shop:
  conditions: Accepted, ResolvedRefs False ValueInvalid, Programmed
  findings:
    - >-
      error ValueInvalid spec.filters[0].basicAuth.users: key "auth" of Secret default/users has no `name:hash` on
      line 2, as htpasswd writes it
