// The name under which a unit is counted. Some unit names contain a position in a list, which an edit gives to another
// pool or rule. Statistics, metrics and circuit breakers therefore use an identity, which has the form of a unit's name
// and stays with the pool or rule when it moves.
//
// The usual identities follow from the unit itself. The operator sets the field `identity` for the others
// (operator/compile/identities.ts).

import { listOf, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';

const ruleOfServer = /^(rule\/HTTPServer\/[^/]+\/[^/]+\/)\d+$/;
/** The pools that are generated for an Ingress or a route never move. */
const movablePool = /^(upstream\/(?:[^A-Z]|Filter\/|ServiceMesh\/).*\/)pools\[\d+\](\.standby)?$/;

/** Equals the name for a unit that cannot move. The content need not be valid. */
export function identityOf({ name, content }: { readonly name: string; readonly content: unknown }): string {
  const assigned = memberOf(content, 'identity');
  if (typeof assigned === 'string') return assigned;
  const [, server] = ruleOfServer.exec(name) ?? [];
  if (server !== undefined) return server + firstHostOf(listOf(memberOf(content, 'hosts')));
  const [, filter, standby = ''] = movablePool.exec(name) ?? [];
  if (filter === undefined) return name;
  const title = textOf(memberOf(content, 'title'));
  return title.endsWith('#main') || title.endsWith('#standby') ? `${filter}main${standby}` : name;
}

export function isMovablePool(upstream: string): boolean {
  return movablePool.test(upstream);
}

/** The first host of a rule as it is written, with `~` before an expression. `*` for a rule without hosts. */
export function firstHostOf([host]: readonly unknown[]): string {
  const [kind, value] = [memberOf(host, 'kind'), textOf(memberOf(host, 'value'))];
  if (kind === 'exact') return value;
  if (kind === 'regexp') return `~${value}`;
  return kind === 'prefix' ? `${value}*` : `*${value}`;
}
