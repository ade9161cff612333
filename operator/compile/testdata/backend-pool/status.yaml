HTTPServer/shop/web:
  conditions: Accepted, ResolvedRefs False PipelineInvalid, Programmed
  findings:
    - >-
      error PipelineInvalid spec.rules[0].paths[0].backend: Pipeline shop/GENERATED-web-9-9 has errors: names that
      start with GENERATED- are reserved for pipelines generated from `backendPool`; choose another name
Pipeline/shop/GENERATED-web-9-9:
  conditions: Accepted False InvalidName, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error InvalidName (object): names that start with GENERATED- are reserved for pipelines generated from
      `backendPool`; choose another name
