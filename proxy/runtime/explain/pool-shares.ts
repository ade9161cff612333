// Finds which of several pools a request selects, with the matchers that serve traffic. No filter runs, so the result
// does not reflect what earlier filters would change in the request.

import type { PipelineContent } from '#proxy/common/contract/units/units.ts';
import { mappingsIn } from '#proxy/common/primitives/mapping.ts';
import { asMatcher } from '#proxy/filters/grpc-proxy/schema.ts';
import { resultShares } from '#proxy/filters/rewriter/result-shares.ts';
import { rewriterSchema } from '#proxy/filters/rewriter/schema.ts';
import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { RequestMatcher } from '#proxy/toolkit/pools/pool-schema.ts';
import { compileRequestMatcher } from '#proxy/toolkit/pools/request-matcher.ts';
import { Variables } from '#proxy/toolkit/variables/variables.ts';

/** The probability that each pool gets the request, by upstream unit. Pools without an alternative are absent. */
export function poolShares({ filters, flow }: PipelineContent, head: RequestHead, realIp: string): Map<string, number> {
  // Matchers read nothing else of the request and its context.
  const [request, ctx] = [head as PipelineRequest, { realIp, matchesAsSent: true } as RequestContext];
  const shares = new Map(filters.flatMap((filter) => candidateShares(filter, request, ctx)));
  const named = (wanted: string) => filters.find(({ name }) => name === wanted);
  const poolsOf = (name: string): string[] => Object.values(named(name)?.upstreams ?? {});
  for (const { filter, jumpIf } of flow) {
    // A filter splits traffic if each of its results, including the empty one, jumps to a filter with pools.
    const targets = Object.entries(jumpIf).filter(([, target]) => poolsOf(target).length > 0);
    const isSplit =
      targets.some(([result]) => result === '') && new Set(targets.map(([, to]) => to)).size === targets.length;
    const steps = isSplit ? rewriterSchema.spec.safeParse(named(filter)?.spec).data?.steps : undefined;
    const results = steps === undefined ? null : resultShares(steps, new Variables(ctx, request));
    if (results === null) continue;
    for (const [result, target] of targets)
      for (const pool of poolsOf(target)) shares.set(pool, (shares.get(pool) ?? 1) * (results.get(result) ?? 0));
  }
  return shares;
}

/** The first candidate pool that matches takes a request, and the main pool takes the rest. */
function candidateShares(
  { spec, upstreams }: PipelineContent['filters'][number],
  request: PipelineRequest,
  ctx: RequestContext,
): [string, number][] {
  // Type-safe because compile has validated the spec.
  const matchers = mappingsIn(spec['pools']).map(
    ({ filter }) => filter as RequestMatcher | Parameters<typeof asMatcher>[0] | undefined,
  );
  if (matchers.every((matcher) => matcher === undefined)) return [];
  let rest = 1;
  const shares = matchers.map((configured) => {
    if (configured === undefined) return null;
    const matcher = 'methods' in configured ? asMatcher(configured) : configured;
    const matches =
      matcher.policy === 'random'
        ? (matcher.permil ?? 0) / 1000
        : Number(compileRequestMatcher(matcher, Math)(request, ctx));
    const share = rest * matches;
    rest -= share;
    return share;
  });
  return shares.map((share, index) => [upstreams[`pools[${index}]`] ?? '', share ?? rest]);
}
