Pipeline/default/other:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - 'error InvalidField spec.filters[0].module: `module` must end in .ts, .mts, .js or .mjs, unlike "other.py"'
Pipeline/default/own:
  conditions: Accepted, ResolvedRefs False ValueNotFound, Programmed False Refused
  findings:
    - >-
      error ValueNotFound spec.filters[0].module: files can only be named in a folder of manifests, so the pipeline
      answers 503; apply the output of `easegress bundle` instead
