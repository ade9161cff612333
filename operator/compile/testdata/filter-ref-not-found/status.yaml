Filter/default/broken:
  conditions: Accepted False UnknownFilterKind, ResolvedRefs, Programmed False Refused
  findings:
    - 'error UnknownFilterKind spec.kind: there is no filter kind "Prxoy"; did you mean `Proxy`?'
Filter/other/theirs: Accepted, ResolvedRefs, Programmed False Unused
Pipeline/default/absent:
  conditions: Accepted, ResolvedRefs False FilterRefNotFound, Programmed False Refused
  findings:
    - >-
      error FilterRefNotFound spec.filters[0].filterRef.name: Filter default/nobody does not exist; create it or
      correct the name
Pipeline/default/elsewhere:
  conditions: Accepted, ResolvedRefs False FilterRefNotFound, Programmed False Refused
  findings:
    - >-
      error FilterRefNotFound spec.filters[0].filterRef.name: Filter default/theirs does not exist; create it or
      correct the name
Pipeline/default/refused:
  conditions: Accepted, ResolvedRefs False FilterRefNotFound, Programmed False Refused
  findings:
    - >-
      error FilterRefNotFound spec.filters[0].filterRef.name: Filter default/broken has errors: spec.kind: there is no
      filter kind "Prxoy"; did you mean `Proxy`?
