HTTPServer/default/web:
  conditions: Accepted, ResolvedRefs False PipelineInvalid, Programmed False Refused
  findings:
    - >-
      error PipelineInvalid spec.rules[0].paths[0].backend: Pipeline default/api has errors: spec.filters[0].kind:
      there is no filter kind "Validatr"; did you mean `Validator`?
Pipeline/default/api:
  conditions: Accepted False UnknownFilterKind, ResolvedRefs, Programmed False Refused
  findings:
    - 'error UnknownFilterKind spec.filters[0].kind: there is no filter kind "Validatr"; did you mean `Validator`?'
    - 'error UnknownFilterKind spec.filters[1].kind: there is no filter kind "Mcok"; did you mean `Mock`?'
