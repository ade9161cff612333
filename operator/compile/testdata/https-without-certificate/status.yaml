HTTPServer/default/acme:
  conditions: Accepted, ResolvedRefs False AutoCertUnavailable, Programmed
  findings:
    - >-
      error AutoCertUnavailable spec.autoCert: there is no valid AutoCertManager in namespace default; create one with
      your `email`
HTTPServer/default/none:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning CertificateMissing spec.https: no certificate is configured, so clients get a default one that they do
      not trust; set `autoCert`, `certificateRefs`, `certBase64` and `keyBase64`, or `certs` and `keys`
HTTPServer/default/plain:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - 'error InvalidField spec.certBase64: `certBase64` requires TLS; set `https: true`'
Pipeline/default/api: Accepted, ResolvedRefs, Programmed
