// Finds out, for `explain` and `diff`, what the logins of a route do with their public paths.

import {
  type FilterLookup,
  isAlwaysPublic,
  modeOf,
  outlookOf,
  type PublicPathUse,
  publicPathUse,
} from '#proxy/common/contract/logins/later-rules.ts';
import { compilePublicPaths, type PublicPath } from '#proxy/common/contract/logins/public-paths.ts';
import { allNodes } from '#proxy/common/contract/units/flow.ts';
import { seesRequest } from '#proxy/common/contract/units/route-plan.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { Plan } from './dry-run.ts';

export interface RouteLogin {
  readonly pipeline: string;
  readonly filter: string;
  readonly publicPaths: readonly PublicPath[];
  readonly use: PublicPathUse;
}

/** The logins that have public paths, with an entry for each of their nodes. With `head`, only those that list its path. */
export function loginsOf(plan: Plan, head?: RequestHead): RouteLogin[] {
  const stages = plan.stages.filter(seesRequest).map(withOutlook);
  const logins: RouteLogin[] = [];
  // A request with the claims of an earlier filter can pass the later rules, so its public paths count.
  let mayHaveClaims = false;
  for (const { name, flow, filterOf } of stages) {
    for (const node of allNodes(flow)) {
      const filter = filterOf(node.filter);
      const { publicPaths = [], verifiesClaims = false } = filter?.schema.authentication?.(filter.spec) ?? {};
      const isListed = head !== undefined && compilePublicPaths(publicPaths)(head.target, head.authority);
      if (head === undefined ? publicPaths.length > 0 : isListed) {
        const use = publicPathUse({ name, outlook: outlookOf(flow, filterOf, node) }, stages);
        const counts = mayHaveClaims || (head !== undefined && isAlwaysPublic(head));
        logins.push({ pipeline: name, filter: node.filter, publicPaths, use: counts ? 'public' : use });
      }
      mayHaveClaims ||= verifiesClaims && !(isListed && logins.at(-1)?.use === 'public');
    }
  }
  return logins;
}

/** Clauses to append to the answer of `explain`. */
export function publicPathNotes(logins: readonly RouteLogin[]): string {
  const notes = logins.map(({ filter, use }) =>
    use === 'public'
      ? `; the filter ${filter} passes this path as public`
      : `; this public path of the filter ${filter} needs a login here, because a later pipeline checks claims`,
  );
  return [...new Set(notes)].join('');
}

function withOutlook(stage: Plan['stages'][number]) {
  const { flow = [], filters = [] } = stage.pipeline ?? {};
  const filterOf: FilterLookup = (wanted) => {
    const { kind = '', spec = {} } = filters.find((filter) => filter.name === wanted) ?? {};
    const schema = filterSchemas.get(kind);
    return schema && { schema: schema.expandsTo ?? schema, spec };
  };
  return { name: stage.name, mode: modeOf(stage), flow, filterOf, outlook: outlookOf(flow, filterOf) };
}
