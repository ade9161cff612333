Pipeline/default/broken:
  conditions: Accepted, ResolvedRefs False ValueNotFound, Programmed False Refused
  findings:
    - >-
      warning FieldWithoutEffect spec.filters[0].rules: `rules` never applies its entry [1], because [0] matches those
      requests first; put the narrower rule first
    - >-
      error ValueNotFound spec.filters[0].rules[0].body.valueFrom.configMapKeyRef.name: ConfigMap default/nothing does
      not exist, so the pipeline answers 503; create it or correct the name, or set `references.configMaps: true` in
      the values of the chart
    - >-
      error ValueNotFound spec.filters[0].rules[1].body.valueFrom.configMapKeyRef.key: ConfigMap default/texts has no
      key "helo", so the pipeline answers 503; add it or correct the name
    - >-
      error ValueNotFound spec.filters[0].rules[2].body.valueFrom.file: files can only be named in a folder of
      manifests, so the pipeline answers 503; use a Secret or a ConfigMap
Pipeline/default/sound: Accepted, ResolvedRefs, Programmed
