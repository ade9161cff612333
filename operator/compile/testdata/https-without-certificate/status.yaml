HTTPServer/default/acme:
  conditions: Accepted False ProtectionNotActive, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error ProtectionNotActive spec.autoCert: `autoCert` is not supported yet, and without it more requests could be
      accepted than intended; use `certificateRefs` with Secrets that cert-manager maintains
HTTPServer/default/none:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning CertificateMissing spec.https: no certificate is configured, so clients get a default one that they do
      not trust; set `certificateRefs`, `certBase64` and `keyBase64`, or `certs` and `keys`
HTTPServer/default/plain:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - 'error InvalidField spec.certBase64: `certBase64` requires TLS; set `https: true`'
Pipeline/default/api: Accepted, ResolvedRefs, Programmed
