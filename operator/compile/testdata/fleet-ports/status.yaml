HTTPServer/default/elsewhere:
  conditions: Accepted, ResolvedRefs, Programmed False PortNotExposed
  findings:
    - >-
      error PortNotExposed spec.port: proxies do not listen on port 9000; add `- {name: port-9000, port: 9000}` to
      `proxy.ports` in the values of the chart
HTTPServer/default/fits: Accepted, ResolvedRefs, Programmed
HTTPServer/default/in-plain-sight:
  conditions: Accepted False CertificateInvalid, ResolvedRefs, Programmed
  findings:
    - 'error CertificateInvalid spec.keys.a: the private key has no certificate; add it to `certs` under the same label'
    - >-
      warning InlineKey spec.keys: everyone who may read this object can read `keys`; put the key and its certificate
      into a Secret, and refer to it in `certificateRefs`
HTTPServer/default/older:
  conditions: Accepted False PortSettingConflict, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error PortSettingConflict spec.maxConnections: port 443 has maxConnections 500 from the fleet, but here it is 7;
      remove the field, or choose another port
Pipeline/default/hello: Accepted, ResolvedRefs, Programmed
