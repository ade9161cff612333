HTTPServer/default/d:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error InvalidField spec.tls.clientAuth: `clientAuth` is required, but there is no CA to verify client
      certificates; set `caCertBase64`
    - 'error InvalidField spec.tls.ciphers: `ciphers` has RC4; expected one OpenSSL name per entry'
    - 'error InvalidField spec.tls.curves: `curves` has x; expected OpenSSL names, such as `X25519`'
HTTPServer/default/e:
  conditions: Accepted False CertificateInvalid, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error CertificateInvalid spec.caCertBase64: `caCertBase64` is not a certificate in PEM format, which begins with
      `-----BEGIN`
Pipeline/default/api: Accepted, ResolvedRefs, Programmed
