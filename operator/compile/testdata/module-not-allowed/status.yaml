Pipeline/default/own:
  conditions: Accepted, ResolvedRefs False ModuleNotAllowed, Programmed False Refused
  findings:
    - >-
      error ModuleNotAllowed spec.filters[0].module.valueFrom: custom filters are disabled, so the pipeline answers
      503; set `customFilters.enabled: true` in the values of the chart
