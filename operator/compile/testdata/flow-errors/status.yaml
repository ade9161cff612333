Pipeline/default/both:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - 'error InvalidField spec.filters[0].rules: `rules` is 7; expected a list'
    - >-
      error UnknownFilterKind spec.filters[1].kind: there is no filter kind "Nope"; `easegress docs filters` lists all
      kinds
    - 'error UnknownResult spec.flow[0].jumpIf.no: a has no result no; possible results: mocked'
    - 'error UnknownFlowFilter spec.flow[1].filter: this pipeline has no filter c; did you mean a?'
Pipeline/default/jumps:
  conditions: Accepted False UnknownResult, ResolvedRefs, Programmed False Refused
  findings:
    - 'error UnknownResult spec.flow[0].jumpIf.mocekd: a has no result mocekd; possible results: mocked'
    - >-
      error InvalidJumpTarget spec.flow[0].jumpIf.mocked: 2 later nodes are called twice; give the intended one a
      unique alias
    - 'error InvalidJumpTarget spec.flow[1].jumpIf.mocked: a does not come after this node; jumps can only go forward'
    - 'error InvalidJumpTarget spec.flow[2].jumpIf.mocked: there is no later node nowhere'
    - 'error UnknownResult spec.flow[3].jumpIf.any: END has no result any; it has no results'
Pipeline/default/names:
  conditions: Accepted False DuplicateFilter, ResolvedRefs, Programmed False Refused
  findings:
    - >-
      error DuplicateFilter spec.filters[1].name: another filter in this pipeline is also called mock; rename one of
      them
    - 'error DuplicateFilter spec.filters[2].name: END is reserved for the end of the flow; choose another name'
    - 'error UnknownFlowFilter spec.flow[0].filter: this pipeline has no filter mokc; did you mean mock?'
    - 'error InvalidJumpTarget spec.flow[1].alias: END is reserved for the end of the flow; choose another alias'
