Pipeline/default/shop: Accepted, ResolvedRefs, Programmed
