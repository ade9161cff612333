// Adds the snippets of a route to its flow. pipeline.ts calls these functions between the parts that annotations
// generate. A flow has no loops, so the search that nginx repeats after a rewrite is unrolled a few times
// for the snippet's own locations. A rewrite that leads to a path of the host hands the request back to the router.

import { type Condition, fromServer, type PoolFields } from '#proxy/filters/schemas.ts';
import type { Flow } from '../annotations/flow.ts';
import { originOf, type Step } from '../annotations/origins.ts';
import { bufferingOf, type Route } from '../annotations/route.ts';
import {
  assign,
  guarded,
  holds,
  type Location,
  mainId,
  refusal,
  reroutedFrom,
  reroutes,
  type Snippets,
  state,
} from './model.ts';
import { foreignId, pathCandidates, type PathLocation, scriptSteps, searchSteps } from './search.ts';

const maxSearches = 3;

/** Hands a request whose path was rewritten to the route of its new path. */
export function handOver(...when: Condition[]): Step {
  return { when: [holds('moved', '1'), ...when], do: [], reroute: true };
}

/** It comes first and has a filter of its own, so it changes a response last. */
export function addResponsePhase(flow: Flow, { response }: Snippets): void {
  if (response.length === 0) return;
  flow.steps('snippet-response', [{ do: isConditional(response) ? [assign('block', 'server')] : [] }, ...response]);
  flow.separate();
}

export function addServerPhase(flow: Flow, snippets: Snippets): void {
  flow.steps('snippet-server', reroutes(snippets) ? onlyOnce(snippets.server) : snippets.server);
  const { response, access, request, upstreamResponse } = snippets;
  if (isConditional([...response, ...access, ...request, ...upstreamResponse])) {
    flow.steps('snippet-path', [{ do: [assign('block', mainId)] }]);
  }
}

/**
 * nginx runs the server's script once for a request. The script of another Ingress has not seen the request yet, so its
 * refusals and variables apply, but it must not rewrite the path a second time.
 */
function onlyOnce(script: readonly Step[]): Step[] {
  const rewrites = (step: Step): boolean => step.do.some(({ path }) => path !== undefined);
  return [
    { when: [reroutedFrom('same')], do: [assign('moved', '')] },
    ...script.flatMap((step) =>
      guarded([rewrites(step) ? reroutedFrom('') : { ...reroutedFrom('same'), not: true }], [step]),
    ),
  ];
}

function isConditional(steps: readonly Step[]): boolean {
  return steps.some(({ when }) => when?.[0]?.value === state('block'));
}

export function searches(snippets: Snippets): boolean {
  return reroutes(snippets) || snippets.locations.length + snippets.guards.length + snippets.main.nested.length > 0;
}

interface Path {
  /** Empty for requests that no path matches. */
  readonly locations: readonly PathLocation[];
  /** The redirect or rewrite of the annotations, which follows the snippet. */
  readonly last: readonly Step[];
}

export function addRewritePhase(flow: Flow, snippets: Snippets, path: Path): void {
  if (searches(snippets)) addSearches(flow, snippets, path);
  else flow.steps('snippet', [...snippets.main.script, ...path.last]);
  flow.steps('snippet-access', snippets.access);
  if (snippets.access.length > 0) flow.separate();
  if (snippets.locations.length === 0 || path.locations.length === 0) return;
  // Annotations do not apply to the locations of a server snippet.
  const leave: Step = { when: [{ value: state('location'), matches: '^server' }], do: [{ result: 'result0' }] };
  flow.steps('snippet-location', [leave], { result0: 'snippet-request' });
}

function addSearches(flow: Flow, snippets: Snippets, path: Path): void {
  const { locations, guards, main } = snippets;
  const paths = pathCandidates(path.locations, main.nested);
  const search = (candidates: readonly Location[]): Step[] => [
    { do: [assign('location', foreignId), assign('if', '')] },
    { when: [holds('moved', '')], do: paths.length > 0 ? [assign('location', mainId)] : [] },
    ...searchSteps([...candidates, ...paths]),
  ];
  const round: Step[] = [
    ...search(locations),
    ...(reroutes(snippets) ? [handOver({ value: state('location'), matches: '^server', not: true })] : []),
    { when: [holds('location', foreignId)], do: [refusal(404, 'the path is outside the route of the snippet')] },
    { do: [assign('block', state('location')), assign('again', '')] },
    ...scriptSteps([...locations, ...main.nested]),
    ...guarded([holds('location', mainId)], [...main.script, ...path.last.map(withBreak)]),
  ];
  const guarding = guards.length === 0 ? [] : [...search(guards), ...scriptSteps(guards).map(withoutAgain)];
  for (let count = 0; count < (snippets.reroutes ? maxSearches : 1); count++) {
    const skip: Step[] = count === 0 ? [] : [{ when: [holds('again', '')], do: [{ result: '' }] }];
    if (guarding.length > 0) flow.steps(`snippet-host-${count}`, [...skip, ...guarding]);
    flow.steps(`snippet-${count}`, [...skip, ...round]);
  }
  if (!snippets.reroutes) return;
  flow.steps('snippet-cycle', [
    handOver(holds('again', '1')),
    { when: [holds('again', '1')], do: [refusal(500, 'a snippet rewrites the path in a cycle')] },
  ]);
}

/** `rewrite-target` is a rewrite with `break`. */
function withBreak(step: Step): Step {
  return step.do.some(({ path }) => path !== undefined) ? { ...step, do: [...step.do, assign('again', '')] } : step;
}

/** A `break` in another Ingress must not cancel this Ingress's location search. */
function withoutAgain(step: Step): Step {
  return { ...step, do: step.do.filter(({ set }) => set?.name !== assign('again', '').set?.name) };
}

/** Requests for the path's backend continue with the next filter that is added. `pools` is keyed by backend name. */
export function addContentPhase(
  flow: Flow,
  route: Readonly<Route>,
  pools: Readonly<Partial<Record<string, PoolFields>>>,
): void {
  const { snippets, backendHeaders } = route;
  const { request = [], upstreamResponse = [], backends = [] } = snippets ?? {};
  flow.steps('snippet-request', request);
  const edits = [{ do: backendHeaders }, ...upstreamResponse].filter((step) => step.do.length > 0);
  // Response changes run in reverse order, so the last filter applies its changes first.
  if (edits.length > 0) flow.separate();
  flow.steps(
    'backend-headers',
    edits.map((step) => ({ ...step, when: [...(step.when ?? []), fromServer], onResponse: true })),
  );
  for (const { name, key, beforeProxy, proxy, pool } of backends) {
    const when = [holds('backend', name)];
    if (pools[name] === undefined) {
      flow.steps(name, [{ when, do: [refusal(503, 'the backend that a snippet names is not available')] }]);
      continue;
    }
    const origin = originOf(key);
    const other: Step = { when: [{ ...holds('backend', name), not: true }], do: [{ result: 'result0' }] };
    flow.steps(`${name}-choice`, [{ ...other, origin }], { result0: `${name}-end` });
    for (const filter of beforeProxy) flow.filter({ origin, ...filter, name: `${name}-${filter.name}` });
    flow.filter(
      { name, kind: 'Proxy', ...proxy, pools: [{ ...pools[name], ...bufferingOf(route), ...pool }], origin },
      { '': 'END', failureCode: 'END' },
    );
    flow.steps(`${name}-end`, []);
  }
}
