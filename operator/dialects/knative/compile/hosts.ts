// Decides which Knative Ingress holds a host. Knative's hosts are exclusive: the oldest object gets the whole host, and
// the others get DomainConflict. HTTPServers, Ingresses and functions have precedence regardless of age. Tenancy
// applies as it does to all kinds.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type KnativeRule, knativeRoutes } from '../routes.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { type CellKind, type InputKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { serverBefore } from '#operator/compile/routes/hosts.ts';
import { hostMatches, privateKey } from '#operator/dialects/ingress/compile/claims.ts';
import { memberTitle } from '#operator/dialects/ingress/compile/member-id.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { oldestOf } from '#operator/dialects/ingress/compile/order.ts';
import { hostRefusal, mayHave } from '#operator/compile/tenancy/hosts.ts';

export interface KnativeClaim {
  readonly object: Origin;
  readonly createdAt: string;
}

/** Oldest first. Key: the host. */
export const knativeHostClaims: InputKind<Group<KnativeClaim> | null> = {
  name: 'knative-host-claims',
  level: 0,
  absent: null,
};

export function knativeClaims(
  object: TypedObject<'KnativeIngress'>,
): { readonly key: string; readonly member: string; readonly value: KnativeClaim }[] {
  const { kind, namespace, name, createdAt, spec } = object;
  const hosts = new Set(knativeRoutes(spec, namespace).rules.flatMap((rule) => rule.hosts));
  const value = { object: { kind, namespace, name }, createdAt };
  return Array.from(hosts, (key) => ({ key, member: `${createdAt} ${namespace}/${name}`, value }));
}

/** Key: the host. */
export const knativeHolderCell: CellKind<Origin | null> = {
  name: 'knative-holder',
  level: levels.hosts,
  same: sameValue,
  compute(host, read) {
    const [match = null] = hostMatches(host);
    for (const [, claim] of read.get(knativeHostClaims, host)?.entries() ?? []) {
      if (mayHave(read, claim, match)) return claim.object;
    }
    return null;
  },
};

/** The rule reduced to the hosts that the claimant holds, and a finding for each other host. */
export function keptHosts(
  read: Reader,
  claimant: KnativeClaim,
  rule: KnativeRule,
): { readonly rule: KnativeRule; readonly diagnostics: readonly Diagnostic[] } {
  const path = `spec.rules[${rule.index}].hosts`;
  const diagnostics: Diagnostic[] = [];
  const hosts = rule.hosts.filter((host) => {
    const [match = null] = hostMatches(host);
    const lost = hostRefusal(read, claimant, match, path) ?? conflict(read, claimant.object, { host, rule, path });
    if (lost !== null) diagnostics.push(lost);
    return lost === null;
  });
  return { rule: { ...rule, hosts }, diagnostics };
}

function conflict(
  read: Reader,
  object: Origin,
  { host, rule, path }: { readonly host: string; readonly rule: KnativeRule; readonly path: string },
): Diagnostic | null {
  const holder = read.get(knativeHolderCell, host);
  const isOlder = holder !== null && !sameValue(holder, object);
  const winner = isOlder ? `${holder.kind} ${holder.namespace}/${holder.name}` : otherKindWith(read, host, rule);
  if (winner === null) return null;
  const message = `${winner} also has ${host} and takes precedence; remove the host there, or use another one`;
  return diagnostic('DomainConflict', object, path, message);
}

function otherKindWith(read: Reader, host: string, { isPublic }: KnativeRule): string | null {
  const options = read.get(ingressOptions, '');
  const [match = null] = hostMatches(host);
  // Wildcards of an HTTPServer match one or more labels.
  const same = match?.kind === 'label' ? { ...match, kind: 'suffix' as const } : match;
  for (const port of isPublic ? [options.http, options.https] : [options.private]) {
    const server = port === null ? '' : serverBefore(read, port, same);
    if (server !== '') return `HTTPServer ${server}`;
  }
  const oldest = oldestOf(read, isPublic ? host : privateKey(host));
  return oldest === null ? null : memberTitle(oldest.name);
}
