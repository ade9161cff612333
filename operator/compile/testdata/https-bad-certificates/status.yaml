HTTPServer/default/web:
  conditions: Accepted False CertificateInvalid, ResolvedRefs, Programmed
  findings:
    - >-
      error CertificateInvalid spec.certs.keyless: the certificate has no private key; add it to `keys` under the same
      label
    - >-
      error CertificateInvalid spec.keys.certless: the private key has no certificate; add it to `certs` under the
      same label
    - >-
      error CertificateInvalid spec.keys.encrypted: `keys` is encrypted, which is not supported; decrypt it first
      (openssl pkey)
    - >-
      error CertificateInvalid spec.certs.key-only-here: `certs` contains a private key; expected a certificate in PEM
      format
    - >-
      error CertificateInvalid spec.certs.mismatch: `certs` does not belong to the private key, but to another ec key;
      use the matching key
    - >-
      error CertificateInvalid spec.certs.text: `certs` is not a certificate in PEM format, which begins with
      `-----BEGIN`
Pipeline/default/api: Accepted, ResolvedRefs, Programmed
