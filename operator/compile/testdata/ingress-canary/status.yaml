Ingress/default/alone:
  conditions: Accepted, ResolvedRefs, Programmed False CanaryNotServed
  findings:
    - >-
      warning CanaryNotServed metadata.annotations["higress.io/canary"]: higress.io/canary makes this a canary
      Ingress, but is not applied: all requests go to the stable Ingress with the same hosts; to split them, use
      `nginx.ingress.kubernetes.io/canary` without `ignore-foreign`
Ingress/default/canary:
  conditions: Accepted, ResolvedRefs, Programmed False CanaryNotServed
  findings:
    - >-
      warning CanaryNotServed metadata.annotations["higress.io/canary"]: higress.io/canary makes this a canary
      Ingress, but is not applied: all requests go to the stable Ingress with the same hosts; to split them, use
      `nginx.ingress.kubernetes.io/canary` without `ignore-foreign`
Ingress/default/stable: Accepted, ResolvedRefs, Programmed
