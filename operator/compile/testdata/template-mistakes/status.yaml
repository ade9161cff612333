Pipeline/default/line:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - 'error InvalidField spec.filters[0].template: line 2, column 10: unknown function `uper`; did you mean `upper`?'
    - 'error InvalidField spec.filters[1].template: `template` is required'
    - >-
      error InvalidField spec.filters[2].sourceNamespace: `template` and `sourceNamespace` are mutually exclusive;
      remove one of them
    - 'error InvalidField spec.filters[3].template: line 1, column 4: this block is not closed; add an `end`'
Pipeline/default/names:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning SuspiciousValue spec.filters[1].template: line 1, column 36: a request has no field `.Hots`; did you
      mean `.Host`?
    - >-
      warning SuspiciousValue spec.filters[1].template: no node of this pipeline runs in the namespace user, so it is
      empty unless an earlier pipeline fills it; did you mean users?
