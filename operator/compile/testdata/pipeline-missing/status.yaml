HTTPServer/default/web:
  conditions: Accepted, ResolvedRefs False PipelineNotFound, Programmed
  findings:
    - >-
      error PipelineNotFound spec.rules[0].paths[0].backend: Pipeline default/nobody does not exist; create it or
      correct the name
    - >-
      error PipelineInvalid spec.rules[0].paths[1].backend: Pipeline default/broken has errors: spec.filters:
      `filters` has 0 entries; expected at least 1
Pipeline/default/broken:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - 'error InvalidField spec.filters: `filters` has 0 entries; expected at least 1'
Pipeline/default/open: Accepted, ResolvedRefs, Programmed
