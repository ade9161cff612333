// Decides whether a login's public paths count on a route. A rule on claims in another pipeline refuses every request
// without claims. If all ways to the backend meet such a rule, a public path would lock out even the rule's members, so
// the login ignores it. Proxies, `explain` and `diff` all use this file. The decision only affects the login: the later
// rules run in any case, so a wrong decision cannot admit a stranger.

import type { FilterSchema } from '../filter-schema.ts';
import { type NodeContent, nodeName } from '../units/flow.ts';
import type { Stage } from '../units/route-plan.ts';

/** Bit flags for what a request without verified claims can meet in a flow. */
export type Outlook = number;

export const meets = {
  /** A rule on claims, which refuses the request. */
  rule: 1,
  /** A server, or a filter that may verify other credentials. */
  opening: 2,
  /** A filter that always responds, such as a FileServer. */
  responder: 4,
  /** A filter that may respond or call a server, and may also let the request continue. */
  possibleResponse: 8,
  pathChange: 16,
  /** The end of the flow, after which the next pipeline runs. */
  end: 32,
} as const;

export type FilterLookup = (
  name: string,
) => { readonly schema: FilterSchema; readonly spec: Readonly<Record<string, unknown>> } | undefined;

/** With `login`, the outlook begins after that node of the flow, whose pipeline skips its own rules on public paths. */
export function outlookOf(flow: readonly NodeContent[], filterOf: FilterLookup, login?: NodeContent): Outlook {
  // Jumps only go forward, so the outlooks of a node's targets are known if the flow is read backwards.
  const byName = new Map<string, Outlook>();
  let next: Outlook = meets.end;
  for (const node of flow.toReversed()) {
    let [passed, jumped] = [next, 0];
    for (const [result, target] of Object.entries(node.jumpIf)) {
      if (result === '') passed = byName.get(target) ?? 0;
      else jumped |= byName.get(target) ?? 0;
    }
    if (node === login) return isForClient(node) ? passed : meets.opening;
    const { branches } = node.parallel ?? {};
    const parts = branches?.map((branch) => outlookOf(branch, filterOf, login)) ?? [effectOf(node, filterOf)];
    const own = parts.reduce((all, part) => all | part, 0);
    if (parts.includes(meets.rule)) next = login === undefined ? (own & ~meets.end) | afterRefusal(jumped) : passed;
    else if (branches === undefined && (own & meets.end) === 0) next = own;
    else next = (own & ~meets.end) | passed | jumped;
    if (branches?.flat().some((inner) => inner === login) === true) return next;
    byName.set(nodeName(node), next);
  }
  return next;
}

/** The outlook of a flow that only has this node. */
function effectOf(node: NodeContent, filterOf: FilterLookup): Outlook {
  if (node.filter === 'END') return 0;
  const filter = filterOf(node.filter);
  if (filter === undefined) return meets.opening;
  const { schema, spec } = filter;
  const { verifiesClaims = false, judgedClaims = [] } = schema.authentication?.(spec) ?? {};
  if (verifiesClaims) return meets.opening;
  if (judgedClaims.length > 0) return meets.rule;
  if (!isForClient(node)) return schema.role === 'guard' ? meets.end : meets.possibleResponse | meets.end;
  if (schema.role === 'forwarder') return meets.opening;
  if (schema.role === undefined) return meets.possibleResponse | meets.pathChange | meets.end;
  if (schema.role === 'responder' && schema.decorates === undefined)
    return schema.answers === undefined ? meets.responder : meets.possibleResponse | meets.end;
  return schema.changesPath?.(spec) === true ? meets.pathChange | meets.end : meets.end;
}

function isForClient({ namespace }: NodeContent): boolean {
  return namespace === '' || namespace === 'DEFAULT';
}

/** A response that follows a rule's refusal is an error page, and not the backend. */
function afterRefusal(outlook: Outlook): Outlook {
  return (outlook & meets.responder) === 0 ? outlook : (outlook & ~meets.responder) | meets.possibleResponse;
}

/** One of the pipelines of a route, up to the backend. */
export interface RouteStage {
  readonly name: string;
  readonly outlook: Outlook;
  /** `listener`: the route is chosen after this pipeline. `fallthrough`: requests continue even if it refuses them. */
  readonly mode?: 'listener' | 'fallthrough' | undefined;
}

export function modeOf({ scope, phase, condition }: Stage<unknown>): RouteStage['mode'] {
  if (scope === 'listener') return 'listener';
  return phase === 'request' && condition === 'always' ? 'fallthrough' : undefined;
}

/**
 * With `optional`, a filter may respond before the rule, as a Mock for a health check does. Requests without a session or
 * token then still pass the login as public.
 */
export type PublicPathUse = 'public' | 'optional' | 'ignored';

/** A CORS preflight has no session, even that of a member, and a filter before the rule may answer it. */
export function isAlwaysPublic(request: { method: string; headers: { has(name: string): boolean } }): boolean {
  return request.method === 'OPTIONS' && request.headers.has('access-control-request-method');
}

/** `login` has the name of the login's pipeline, and the outlook after the login. */
export function publicPathUse(login: Omit<RouteStage, 'mode'>, stages: readonly RouteStage[]): PublicPathUse {
  const first = stages.findIndex(({ name }) => name === login.name);
  let met = 0;
  for (const [index, { outlook: whole, mode }] of (first === -1 ? [] : stages.slice(first)).entries()) {
    let outlook = index === 0 ? login.outlook : whole;
    if (mode === 'fallthrough') outlook = (outlook & ~meets.rule) | meets.end;
    if (mode === 'listener' && (outlook & meets.pathChange) !== 0 && (outlook & meets.end) !== 0) return 'public';
    met |= outlook;
    if ((outlook & meets.end) === 0) break;
  }
  if ((met & (meets.rule | meets.opening | meets.responder)) !== meets.rule) return 'public';
  return (met & meets.possibleResponse) === 0 ? 'ignored' : 'optional';
}
