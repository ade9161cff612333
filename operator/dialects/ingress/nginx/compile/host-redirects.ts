// Redirects to another host go before the redirect to HTTPS, as in ingress-nginx, where `return` and `rewrite` run before
// the Lua code that redirects to HTTPS. A name that only redirects often has no certificate, so a visitor who went to HTTPS
// first would get a certificate error. Each path that can reach a backend or a login keeps its redirect to HTTPS.

import { objectUnit } from '#proxy/common/contract/units/names.ts';
import type { PathContent, RuleContent } from '#proxy/common/contract/units/units.ts';
import type { Action, Step } from '#proxy/filters/schemas.ts';
import { emit, type Source } from '#operator/compile/engine/emit.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { ownerContent } from '#operator/compile/routes/owner-content.ts';
import { hostMatches } from '#operator/dialects/ingress/compile/claims.ts';
import type { BalancerSettings, Route } from '../annotations/route.ts';
import { searches } from '../snippets/phases.ts';

/**
 * Whether every request for a path is redirected to a host other than `names`. `pattern` is the path's regular
 * expression. `rewrite-target` does not apply to a path without an expression.
 */
export function leavesHost(route: Readonly<Route>, pattern: string | undefined, names: readonly string[]): boolean {
  // A client certificate can only be checked over HTTPS.
  if (route.clientSteps.length > 0) return false;
  const location = certainLocation(route, pattern === undefined ? '' : route.rewriteTarget);
  const target = /^(?:https?|\$scheme):\/\/([\w.-]+)/.exec(location)?.[1]?.toLowerCase();
  return target !== undefined && !names.includes(target);
}

/** The target of the redirect or rewrite that all requests get. Empty if a snippet may treat some requests differently. */
function certainLocation({ snippets, redirect }: Readonly<Route>, rewriteTarget: string): string {
  const annotated = redirect?.respond?.location ?? rewriteTarget;
  if (snippets === null) return annotated;
  const isFinal = ({ respond, result, path }: Action): boolean => (respond ?? result ?? path) !== undefined;
  const steps: readonly Step[] = searches(snippets) ? snippets.server : [...snippets.server, ...snippets.main.script];
  const first = steps.find((step) => step.do.some(isFinal));
  if (first === undefined) return searches(snippets) ? '' : annotated;
  return (first.when ?? []).length === 0 ? (first.do.find(isFinal)?.respond?.location ?? '') : '';
}

export interface WwwRedirect {
  /** The name that `from-to-www-redirect` redirects to the host. */
  readonly from: string;
  /** A path without a backend, whose pipeline sends the redirect from that name to the host. */
  readonly path: PathContent;
  readonly balancer: BalancerSettings;
}

/**
 * An owner and a rule that answer plain HTTP requests for the name `from`. That name is also an alias in the host's own
 * owner unit, which would redirect it to HTTPS, so the new owner must take precedence.
 */
export function wwwUnits(source: Source, listener: string, { from, path, balancer }: WwwRedirect): CompiledUnit[] {
  const content: RuleContent = { hosts: hostMatches(from), ipFilter: null, paths: [{ ...path, pathPrefix: '/' }] };
  const rule = emit('rule', objectUnit('rule', source.origin, from, 'www'), content, [source]);
  // Among owners of equal rank the smaller key wins. The host's owner has the host as its key, and a space sorts before it.
  const precedence = { rank: 1, createdAt: '', key: ` ${rule.unit.name}` };
  const owner = { ...ownerContent(listener, precedence, [rule.unit.name]), ...balancer };
  return [emit('owner', objectUnit('owner', source.origin, from, 'www'), owner, [source]), rule];
}
