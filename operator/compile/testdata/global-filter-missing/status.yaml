GlobalFilter/default/broken:
  conditions: Accepted False UnknownFlowFilter, ResolvedRefs, Programmed False Refused
  findings:
    - 'error UnknownFlowFilter spec.beforePipeline.flow[0].filter: this pipeline has no filter mokc; did you mean mock?'
HTTPServer/default/absent:
  conditions: Accepted, ResolvedRefs False GlobalFilterNotFound, Programmed False Refused
  findings:
    - >-
      error GlobalFilterNotFound spec.globalFilter: GlobalFilter default/nobody does not exist; create it or correct
      the name
HTTPServer/default/refused:
  conditions: Accepted, ResolvedRefs False GlobalFilterNotFound, Programmed False Refused
  findings:
    - >-
      error GlobalFilterNotFound spec.globalFilter: GlobalFilter default/broken has errors:
      spec.beforePipeline.flow[0].filter: this pipeline has no filter mokc; did you mean mock?
Pipeline/default/api: Accepted, ResolvedRefs, Programmed
