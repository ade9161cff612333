# proves: each mistake in a flow has its finding, with what would be right, beside those of filters; it refuses the pipeline.
kind: Pipeline
metadata: {name: names}
spec:
  filters: [{name: mock, kind: Mock}, {name: mock, kind: Mock}, {name: END, kind: Mock}]
  flow: [{filter: mokc}, {filter: mock, alias: END}]
---
kind: Pipeline
metadata: {name: jumps}
spec:
  filters: [{name: a, kind: Mock}, {name: b, kind: Mock}]
  flow:
    - {filter: a, jumpIf: {mocekd: END, mocked: twice}}
    - {filter: b, alias: twice, jumpIf: {mocked: a}}
    - {filter: b, alias: twice, jumpIf: {mocked: nowhere}}
    - {filter: END, jumpIf: {any: END}}
---
kind: Pipeline
metadata: {name: both}
spec: {filters: [{name: a, kind: Mock, rules: 7}, {name: b, kind: Nope}], flow: [{filter: a, jumpIf: {'no': END}}, {filter: c}]}
