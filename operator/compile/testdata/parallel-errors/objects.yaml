# proves: each mistake in branches has its finding, with what would be right; it refuses the pipeline.
kind: Pipeline
metadata: {name: branches}
spec:
  filters: [{name: a, kind: Mock}, {name: b, kind: Mock}]
  flow:
    - parallel:
        branches:
          - [{filter: a, namespace: x, jumpIf: {mocked: last}}]
          - [{filter: aa, namespace: 'y'}, {filter: b, namespace: x, jumpIf: {'no': END}}]
          - [{filter: a, jumpIf: {mocked: a}}]
          - [{filter: b, jumpIf: {mocked: nowhere}}]
      namespace: z
      jumpIf: {failed: last}
    - {filter: b, alias: last}
---
kind: Pipeline
metadata: {name: nested}
spec:
  filters: [{name: a, kind: Mock}]
  flow: [{parallel: {branches: [[{parallel: {branches: [[{filter: a}]]}}]]}}]
---
kind: Pipeline
metadata: {name: form}
spec:
  filters: [{name: a, kind: Mock}]
  flow:
    - {filter: a, parallel: {branches: [[{filter: a}]]}}
    - {parallel: {branches: [], timeout: soon}}
    - {parallel: {branches: [[]]}}
    - {parallel: {branches: [[{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}], [{filter: a}]]}}
