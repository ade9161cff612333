HTTPServer/default/web:
  conditions: Accepted, ResolvedRefs False PipelineInvalid, Programmed False Refused
  findings:
    - >-
      error PipelineInvalid spec.rules[0].paths[0].backend: Pipeline default/api has errors: spec.filters[0].kind:
      filter kind `WAF` is not supported yet, so the pipeline answers 503; let a server behind a `Proxy` do this
Pipeline/default/api:
  conditions: Accepted False FilterNotYetActive, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error FilterNotYetActive spec.filters[0].kind: filter kind `WAF` is not supported yet, so the pipeline answers
      503; let a server behind a `Proxy` do this
