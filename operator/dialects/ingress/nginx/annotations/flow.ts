// Collects the filters and the flow of a pipeline. Consecutive steps share one Rewriter, because every node costs each request
// some time.

import type { FilterOrigin, FilterOrigins } from '#operator/compile/result.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { type FilterFields, originOfSteps, type Step, withoutOrigins } from './origins.ts';
import type { PipelineFields } from './route.ts';

type Jumps = Record<string, string>;

export class Flow {
  private readonly filters: FilterFields[] = [];
  private readonly nodes: PipelineFields['flow'] = [];
  /** The last filter, if it is a Rewriter that further steps may join. */
  private open: { readonly steps: Step[]; readonly jumpIf: Jumps } | null = null;
  /** Jump targets that name empty steps, and therefore resolve to the next node. */
  private readonly skipped = new Map<string, number>();

  /** `name` is only used if the steps get a filter of their own, as they do if an earlier node jumps to it. */
  steps(name: string, all: readonly Step[], jumps: Jumps = {}): void {
    const steps = all.filter((step) => step.do.length > 0 || step.reroute === true);
    const isTarget = this.nodes.some(({ jumpIf }) => Object.values(jumpIf).includes(name));
    // Refusals of earlier steps must not take a jump that is meant for these.
    if (isTarget || 'responded' in jumps) this.open = null;
    if (steps.length === 0) {
      this.skipped.set(name, this.nodes.length);
      return;
    }
    if (this.open === null) {
      const open = { steps: [], jumpIf: {} };
      this.filter({ name, kind: 'Rewriter', steps: open.steps }, open.jumpIf);
      this.open = open;
    }
    this.open.steps.push(...steps);
    Object.assign(this.open.jumpIf, jumps);
    // A result must only skip the steps that were added with it.
    if (steps.some((step) => step.do.some(({ result }) => result !== undefined))) this.open = null;
  }

  /** Later steps get a new filter, so they see the request headers that earlier steps have set. */
  separate(): void {
    this.open = null;
  }

  filter(fields: FilterFields, jumpIf: Jumps = {}): void {
    this.filters.push(fields);
    this.nodes.push({ filter: fields.name, jumpIf });
    this.open = null;
  }

  /** Results of the filters so far that would end the flow lead to `target` instead. */
  catchAll(target: string): void {
    for (const [index, { jumpIf }] of this.nodes.entries()) {
      for (const result of resultsOf(this.filters[index])) jumpIf[result] ??= target;
    }
  }

  /** For a flow that another pipeline follows. It needs a last node, because a jump to END would stop the request. */
  endByPassing(): void {
    this.steps('passed', [{ do: [{ result: '' }] }]);
  }

  fields(): PipelineFields {
    const resolved = (target: string): string => {
      const index = this.skipped.get(target);
      return index === undefined ? target : (this.nodes[index]?.filter ?? 'END');
    };
    const flow = this.nodes.map(({ filter, jumpIf }) => ({
      filter,
      jumpIf: Object.fromEntries(Object.entries(jumpIf).map(([result, target]) => [result, resolved(target)])),
    }));
    return { filters: this.filters.map(withoutOrigins), flow };
  }

  /** A filter that only forwards to the path's backend has no entry. */
  origins(): FilterOrigins {
    const origins: Record<string, FilterOrigin> = {};
    for (const filter of this.filters) {
      if (filter.kind === 'Rewriter') origins[filter.name] = originOfSteps(filter.steps);
      else if (filter.origin !== undefined) origins[filter.name] = { fields: filter.origin };
    }
    return origins;
  }
}

/** The results that mean that a filter has responded to or refused a request. */
function resultsOf(filter: FilterFields | undefined): string[] {
  return (filterSchemas.get(filter?.kind ?? '')?.results ?? []).filter(
    (result) => !/^(?:result\d|rerouted)$/.test(result),
  );
}
