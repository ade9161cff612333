Filter/default/shared: Accepted, ResolvedRefs, Programmed
Pipeline/default/broken:
  conditions: Accepted, ResolvedRefs False ValueNotFound, Programmed False Refused
  findings:
    - >-
      error ValueNotFound spec.filters[0].mtls.certBase64.valueFrom.secretKeyRef.name: Secret default/nothing does not
      exist, so the pipeline answers 503; create it or correct the name
    - >-
      error ValueNotFound spec.filters[0].mtls.keyBase64.valueFrom.secretKeyRef.key: Secret default/client has no key
      "tls.kye", so the pipeline answers 503; add it or correct the name
    - >-
      error CrossNamespaceReference spec.filters[0].mtls.rootCertBase64.valueFrom.secretKeyRef.namespace: Secret
      theirs/client is in another namespace, which does not allow this; create a ReferenceGrant there from Pipeline in
      default to Secret, or use one in default
Pipeline/default/seen-by-clients:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error InvalidField spec.filters[0].rules[0].body: `body` is a mapping; expected a string, or `{valueFrom: …}`
      with `configMapKeyRef: {name: …, key: …}` or `file: …`; it cannot come from a Secret, because others can see it
Pipeline/default/sound: Accepted, ResolvedRefs, Programmed
Pipeline/default/without-key:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - 'error InvalidField spec.filters[0].pools: `pools` is missing; expected a list'
    - >-
      error InvalidField spec.filters[0].mtls.rootCertBase64: `rootCertBase64` is a mapping; expected a string, or
      `{valueFrom: …}` with one of `secretKeyRef: {name: …, key: …}`, `configMapKeyRef: {name: …, key: …}` and `file:
      …`
