Pipeline/default/shop:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning ValueOmitted spec.filters[0].pages[0].body: a plain page is used instead, because ConfigMap
      default/texts does not exist; create it or correct the name, or set `references.configMaps: true` in the values
      of the chart
    - >-
      warning ValueOmitted spec.filters[1].mtls.rootCertBase64: no copies are sent, because Secret default/absent does
      not exist; create it or correct the name
    - >-
      warning ValueOmitted spec.filters[2].pools[0].healthCheck.password: the servers of the pool are not checked,
      because Secret default/absent does not exist; create it or correct the name
    - >-
      warning ValueOmitted spec.filters[3].mockBody: the response has no body, because ConfigMap default/texts does
      not exist; create it or correct the name, or set `references.configMaps: true` in the values of the chart
