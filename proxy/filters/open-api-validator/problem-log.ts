// Counts the problems that `mode: log` finds, by operation and place, and reports them to the main thread once a second.
// It records no values of requests.

import {
  apiProblemLimits,
  type FilterProblems,
  groupKey,
  type ProblemGroup,
} from '#proxy/common/contract/reports/api-problems.ts';
import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import { pathPattern } from '#proxy/common/primitives/paths/path-pattern.ts';
import type { DataThread } from '#proxy/pipeline/data-thread.ts';
import type { FilterScope, PipelineRequest } from '#proxy/pipeline/filter.ts';
import { placeOf, type Problem } from './problem.ts';

const reportMs = 1000;

export class ProblemLog {
  private readonly owner: Pick<FilterProblems, 'filter' | 'tenant'>;
  private readonly thread: DataThread;
  private readonly groups = new Map<string, ProblemGroup>();
  private checked = 0;
  private isCut = false;
  private isScheduled = false;

  constructor(scope: FilterScope) {
    this.owner = { filter: scope.id, tenant: scope.tenant };
    this.thread = scope.thread();
  }

  countRequest(): void {
    this.checked++;
    this.schedule();
  }

  /**
   * Records the problems of a request that has an operation. The same problem in several items of a list counts once.
   */
  addInvalid(operation: string, { status, detail, errors }: Problem): void {
    const places = errors?.map((error) => [placeOf(error).replaceAll(/\/\d+(?=\/|$)/g, '/*'), error.detail] as const);
    for (const [place, fault] of new Map(places ?? [['request', detail]]))
      this.add({ operation, place, status, detail: fault, isRefused: false });
  }

  addUnknown({ method, target }: PipelineRequest, { status, detail }: Problem, isRefused: boolean): void {
    this.add({
      operation: '',
      place: `${method.slice(0, 32)} ${pathPattern(decodedPathOf(target))}`,
      status,
      detail,
      isRefused,
    });
  }

  private add(group: Omit<ProblemGroup, 'count'>): void {
    const count = this.groups.get(groupKey(group))?.count ?? 0;
    if (count === 0 && this.groups.size === apiProblemLimits.groupsOfFilter) this.isCut = true;
    else this.groups.set(groupKey(group), { ...group, count: count + 1 });
    this.schedule();
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    // The thread's timer still fires after the filter is replaced, so the last counts are not lost.
    const { deps } = this.thread;
    deps.timer(reportMs, () => {
      const { checked, isCut, owner } = this;
      deps.sendToMain?.('apiProblems', {
        ...owner,
        checked,
        groups: [...this.groups.values()],
        isCut,
      } satisfies FilterProblems);
      this.groups.clear();
      this.checked = 0;
      this.isCut = this.isScheduled = false;
    });
  }
}
