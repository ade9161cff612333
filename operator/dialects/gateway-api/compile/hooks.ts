// The hook through which a mesh takes the routes whose parent is a Service (GEP-1294).

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { ParentFacts } from './facts.ts';
import type { Hook, Reader } from '#operator/compile/engine/graph.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import type { RuleProblem } from './routes/rule-actions.ts';

/** The route's own cell returns these units and findings, together with those for its Gateways. */
export interface ServiceParents {
  readonly parents: readonly ParentFacts[];
  readonly pipelines: readonly CompiledUnit[];
  readonly findings: readonly Diagnostic[];
  readonly problems: readonly RuleProblem[];
}

/** Takes the route's object key. The result is null if no parent belongs to the mesh. */
export const serviceParents: Hook<(read: Reader, route: string) => ServiceParents | null> = { name: 'service-parents' };
