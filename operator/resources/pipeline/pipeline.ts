// Pipeline: filters, the flow through them, and policies. Entries of `filters` accept any field here; filter-entry.ts
// checks them by the schema of the filter kind.

import { z } from 'zod';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { list, map, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { onlyGroups } from '#proxy/common/primitives/schema/syntax.ts';
import { stepFields } from '#proxy/filters/schemas.ts';
import type { ResourceKind } from '../kind.ts';
import { policySchema } from './resilience.ts';
import { celRules } from '../validation/rule.ts';

const nodeFields = {
  alias: text('Alternative name of this node, as a target of `jumpIf`.', 256).default(''),
  namespace: text('Namespace whose request and response the filter works on.', 256).default('DEFAULT'),
  jumpIf: map(
    text('Name or alias of a later node, or `END`.', 256),
    32,
    'Where to continue, by the result of the filter.',
  )
    .meta({ secret: false })
    .default({}),
  ...stepFields,
};

const branchNodeSchema = z
  .strictObject({
    filter: requiredText('Name of an entry in `filters`, or `END`.', 256),
    ...nodeFields,
    path: requiredText("Replaces the path of the branch's request. `$1` is a group of the route's `pathRegexp`.", 2048)
      .refine((path) => /^\/[^{}#]*$/.test(path.replace(/\$\{\w+\}/g, '')), {
        error: 'a path such as `/users/$1` or `/orders?user=$1`',
      })
      .optional()
      .meta(onlyGroups),
  })
  .meta({ description: 'A node of the branch. `jumpIf` only names nodes of the same branch.' });

const parallelSchema = z.strictObject({
  branches: list(
    list(branchNodeSchema, 32, 'Nodes of the branch, in order.').min(1),
    16,
    'Flows that run at the same time. Each needs its own namespaces, which start with a copy of the client request.',
  ).min(1),
  timeout: durationField('Time limit for all branches together; `0s` disables it.').default('0s'),
});

const flowNodeSchema = z
  .strictObject({
    filter: text('Name of an entry in `filters`, or `END`.', 256).default(''),
    parallel: parallelSchema
      .meta({
        description:
          'Branches to run at the same time, instead of `filter`. The result is `branchFailed` if one fails or times out.',
      })
      .optional(),
    ...nodeFields,
    // The field only exists so that compile can report it. A cluster would silently drop an unknown field.
    path: text('No effect outside a branch. A step has its path in `request`.', 2048).optional(),
  })
  .superRefine(({ filter, parallel }, ctx) => {
    if ((filter === '') === (parallel !== undefined)) return;
    const message =
      filter === '' ? 'the name of a filter, or `parallel` instead' : 'either `filter` or `parallel`, not both';
    ctx.addIssue({ code: 'custom', path: [filter === '' ? 'filter' : 'parallel'], message });
  })
  .meta(
    celRules({
      rule: "(has(self.filter) && self.filter != '') != has(self.parallel)",
      message: 'set either `filter` or `parallel`',
    }),
  );

export const filterEntrySchema = z
  .looseObject({
    name: requiredText('Name of the filter, unique within the pipeline.', 256),
    kind: text('Kind of the filter. Its fields are set next to it.', 256).default(''),
    filterRef: z
      .strictObject({ name: requiredText('Name of the Filter object.', 253) })
      .meta({ description: 'Filter object in the same namespace to use instead of `kind` and its fields.' })
      .optional(),
  })
  .meta(
    celRules({
      rule: "(has(self.kind) && self.kind != '') != has(self.filterRef)",
      message: 'set either `kind` with its fields, or `filterRef`',
    }),
  );

export const pipelineSchema = z.strictObject({
  flow: list(
    flowNodeSchema,
    256,
    'Filters in the order in which they run. Empty runs each of `filters` once, in their order.',
  ).default([]),
  filters: list(filterEntrySchema, 128, 'Filters of the pipeline.').min(1),
  resilience: list(policySchema, 64, 'Policies for failing or slow servers, which pools refer to by name.').default([]),
  data: map(
    z.unknown().meta({ description: 'Any value.' }),
    256,
    'Values for templates, which read them as `.data.PIPELINE`.',
  ).default({}),
});

export type FlowNode = z.infer<typeof flowNodeSchema>;
export type BranchNode = z.infer<typeof branchNodeSchema>;

/** An entry of `filters`: a reference (`kind` is then empty), or a kind and its checked fields with defaults. */
export interface FilterEntry {
  readonly name: string;
  readonly kind: string;
  readonly filterRef: { readonly name: string } | null;
  /** Null if it is invalid, which a finding reports. */
  readonly spec: Readonly<Record<string, unknown>> | null;
}

export type PipelineSpec = Omit<z.infer<typeof pipelineSchema>, 'filters'> & {
  readonly filters: readonly FilterEntry[];
  /** It has an error and serves no requests. It is still compiled, to report further errors. */
  readonly refused: boolean;
};

export const pipelineKind = {
  kind: 'Pipeline',
  group: 'easegress.megaease.com',
  version: 'v1alpha1',
  plural: 'pipelines',
  singular: 'pipeline',
  shortNames: ['egpl'],
  body: 'spec',
  status: 'classes',
  filterFields: 'open',
  description: 'A sequence of filters that turns a request into a response.',
  schema: pipelineSchema,
  columns: [],
} as const satisfies ResourceKind;
