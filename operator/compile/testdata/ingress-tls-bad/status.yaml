Ingress/default/web:
  conditions: Accepted, ResolvedRefs False SecretNotFound, Programmed
  findings:
    - >-
      error SecretNotFound spec.tls[0].secretName: Secret default/absent does not exist, so clients get the previous
      or the default certificate; create it or correct the name
    - >-
      error SecretInvalid spec.tls[1].secretName: Secret default/mixed cannot be used: `tls.crt` does not belong to
      the private key, but to another ec key; use the matching key; until this is corrected, clients get the previous
      or the default certificate
    - >-
      error SecretInvalid spec.tls[2].secretName: Secret default/half has no `tls.key`; until this is corrected,
      clients get the previous or the default certificate
    - >-
      error SecretInvalid spec.tls[3].secretName: Secret default/docker is of type kubernetes.io/dockerconfigjson, not
      kubernetes.io/tls; until this is corrected, clients get the previous or the default certificate
    - >-
      warning CertificateNameMismatch spec.tls[4].secretName: the certificate in Secret default/good is not valid for
      e.io; its names are a.io, *.a.io
