Pipeline/default/unwritten: Accepted, ResolvedRefs, Programmed
Pipeline/default/written: Accepted, ResolvedRefs, Programmed
