# proves: a module in a file is refused in a cluster, whoever creates it; any result may be in `jumpIf`.
kind: Pipeline
metadata: {name: own}
spec:
  flow:
    - {filter: own, jumpIf: {old: END}}
  filters:
    - {name: own, kind: Custom, module: own.ts}
---
kind: Pipeline
metadata: {name: other}
spec:
  filters:
    - {name: other, kind: Custom, module: other.py}
