// The main thread's part of OpenAPIValidator: it adds up what the data threads report in `mode: log`, for the console.

import { LRUCache } from 'lru-cache';
import {
  apiProblemLimits,
  type FilterProblems,
  groupKey,
  type ProblemGroup,
  problemsQuestion,
} from '#proxy/common/contract/reports/api-problems.ts';
import type { ProxyFeature } from '#proxy/runtime/feature.ts';

type Totals = Omit<FilterProblems, 'groups'> & { readonly groups: LRUCache<string, ProblemGroup> };

/** In characters. A response to the operator may have 512 KiB, and a character takes up to three bytes. */
const maxAnswerLength = 150_000;

export const openApi: ProxyFeature = {
  service() {
    const filters = new LRUCache<string, Totals>({ max: apiProblemLimits.filters });
    return {
      listeners: {
        apiProblems: (report: FilterProblems) =>
          void filters.set(report.filter, addReport(filters.get(report.filter), report)),
      },
      answers: {
        apiProblems: (input) => Promise.resolve(answer([...filters.values()], problemsQuestion.parse(input))),
      },
    };
  },
};

function addReport(known: Totals | undefined, report: FilterProblems): Totals {
  const groups = known?.groups ?? new LRUCache({ max: apiProblemLimits.groupsOfFilter });
  let isCut = report.isCut || known?.isCut === true;
  for (const group of report.groups) {
    const count = groups.get(groupKey(group))?.count ?? 0;
    isCut ||= count === 0 && groups.size === groups.max;
    groups.set(groupKey(group), { ...group, count: count + group.count });
  }
  return { ...report, checked: report.checked + (known?.checked ?? 0), groups, isCut };
}

function answer(all: readonly Totals[], namespaces: readonly string[]): FilterProblems[] {
  const asked = all.filter(({ tenant }) => namespaces.includes(tenant));
  return asked.map(({ filter, tenant, checked, groups, isCut }) => {
    let room = maxAnswerLength / asked.length;
    const kept = [...groups.values()]
      .toSorted((a, b) => b.count - a.count)
      .filter((group) => (room -= JSON.stringify(group).length) > 0);
    return { filter, tenant, checked, groups: kept, isCut: isCut || kept.length < groups.size };
  });
}
