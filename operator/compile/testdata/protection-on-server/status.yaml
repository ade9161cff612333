HTTPServer/default/a-private:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - 'error InvalidField spec.caCertBase64: `caCertBase64` requires TLS; set `https: true`'
HTTPServer/default/public: Accepted, ResolvedRefs, Programmed
Pipeline/default/api: Accepted, ResolvedRefs, Programmed
