// GlobalFilter: pipelines that run before and after the pipeline of each route, for the HTTPServers that name it and for
// the Gateways and IngressClasses that it targets.

import { z } from 'zod';
import { flag, list } from '#proxy/common/primitives/schema/fields.ts';
import type { ResourceKind } from '../kind.ts';
import { type PolicyTarget, targetSchemaOf } from '../policy-target.ts';
import { pipelineSchema, type PipelineSpec } from './pipeline.ts';
import { celRules } from '../validation/rule.ts';

export const targetKinds = ['Gateway', 'IngressClass'] as const;

/** The only namespace of a cluster whose objects may target an IngressClass. An operator outside a Pod has none of its own. */
export function classNamespaceOf(operatorNamespace = ''): string {
  return operatorNamespace || 'easegress-system';
}

const targetSchema = targetSchemaOf(targetKinds, {
  kind: "A Gateway of this namespace, or in the operator's namespace an IngressClass.",
  sectionName: 'One listener of the Gateway. Default: all.',
});

export const globalFilterSchema = z
  .strictObject({
    targetRefs: list(targetSchema, 16, 'Covers all HTTP and gRPC routes of these targets.')
      .meta({ protects: true, restricts: true })
      .optional(),
    beforePipeline: pipelineSchema
      .meta({ description: "Pipeline that runs before the route's pipeline.", protects: true })
      .optional(),
    afterPipeline: pipelineSchema.meta({ description: "Pipeline that runs after the route's pipeline." }).optional(),
    fallthrough: z
      .strictObject({
        beforePipeline: flag("Runs the route's pipeline even if `beforePipeline` has ended the flow.").default(false),
        pipeline: flag("Runs `afterPipeline` even if the route's pipeline has ended the flow.").default(false),
      })
      .meta({ description: 'Whether a pipeline runs although the one before it has ended the flow.' })
      .default({ beforePipeline: false, pipeline: false }),
  })
  .meta(
    celRules({
      rule: 'has(self.beforePipeline) || has(self.afterPipeline)',
      message: 'set `beforePipeline`, `afterPipeline` or both',
    }),
  )
  .refine((spec) => spec.beforePipeline !== undefined || spec.afterPipeline !== undefined, {
    error: '`beforePipeline`, `afterPipeline` or both',
  })
  .refine(({ targetRefs = [], fallthrough }) => targetRefs.length === 0 || !fallthrough.beforePipeline, {
    path: ['fallthrough', 'beforePipeline'],
    error: 'false with `targetRefs`, because refused requests would reach the backends; use `jumpIf` for exceptions',
  });

/** An invalid GlobalFilter keeps its `targets`, and both of its pipelines are null. */
export interface GlobalFilterSpec {
  readonly targets: readonly PolicyTarget[];
  readonly beforePipeline: PipelineSpec | null;
  readonly afterPipeline: PipelineSpec | null;
  readonly fallthrough: { readonly beforePipeline: boolean; readonly pipeline: boolean };
}

export const globalFilterKind = {
  kind: 'GlobalFilter',
  group: 'easegress.megaease.com',
  version: 'v1alpha1',
  plural: 'globalfilters',
  singular: 'globalfilter',
  shortNames: ['eggf'],
  body: 'spec',
  filterFields: 'open',
  status: 'classes',
  description: 'Pipelines that run before and after the pipeline of each route.',
  schema: globalFilterSchema,
  columns: [],
} as const satisfies ResourceKind;
