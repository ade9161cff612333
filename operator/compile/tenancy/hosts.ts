// Which of an object's hosts remain under `tenancy: strict`, and the findings about the rest.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { hostText } from '#proxy/common/contract/units/host-text.ts';
import type { HostMatch, Origin } from '#proxy/common/contract/units/units.ts';
import type { HttpServerSpec, RuleSpec } from '#operator/resources/http-server/http-server.ts';
import type { Reader } from '../engine/graph.ts';
import { configuredHosts } from '../hooks.ts';
import { hostsOf } from '../routes/host-matches.ts';
import { type Parsed, apiNamesOf } from '../engine/inputs.ts';
import { areaOf, areaText, otherHosts, seniority } from './areas.ts';
import { namespaceOfName, opponentOf, pendingHolder } from './holders.ts';
import { tenancyInput } from './options.ts';
import { hasRoom, releaseMinutes } from './record.ts';

interface Claimant {
  readonly object: Origin;
  readonly createdAt: string;
}

export function isStrict(read: Reader): boolean {
  return read.get(tenancyInput, '') === 'strict';
}

/** Whether tenancy lets the claimant serve a host. A `match` of null stands for any host. */
export function mayHave(read: Reader, claimant: Claimant, match: HostMatch | null): boolean {
  return !isStrict(read) || (isUnopposed(read, claimant, match) && pendingHolder(read, areaOf(match) ?? '') === null);
}

/** Like mayHave(), but also while the holder waits to be recorded. */
export function isUnopposed(read: Reader, { object, createdAt }: Claimant, match: HostMatch | null): boolean {
  if (!isStrict(read)) return true;
  const area = areaOf(match);
  return area !== null && opponentOf(read, { object, order: seniority(object, createdAt) }, area) === null;
}

/** A challenge yields a certificate, so only the name's holder may answer it, not those who share the name. */
export function mayAnswerFor(read: Reader, namespace: string, name: string): boolean {
  const holder = namespaceOfName(read, name);
  return holder === null || holder === namespace;
}

/** The finding about a host that the object may not use; null if it is allowed. `shownHost` names it in the message. */
export function hostRefusal(
  read: Reader,
  { object, createdAt, shownHost }: Claimant & { readonly shownHost?: string },
  match: HostMatch | null,
  path: string,
): Diagnostic | null {
  if (!isStrict(read)) return null;
  const area = areaOf(match);
  const text = shownHost ?? (match === null ? 'any host' : hostText(match));
  if (area === null) {
    const message = `${text} overlaps with hosts of every namespace, so it is not served with \`tenancy: strict\`; use host names, or a wildcard such as *.example.com`;
    return diagnostic('HostNotGranted', object, path, message);
  }
  const holder = opponentOf(read, { object, order: seniority(object, createdAt) }, area);
  if (holder === null) return pendingFinding(read, object, match, path);
  const { kind, namespace, name } = holder.object;
  const whose = `${area === otherHosts ? 'requests for all other hosts belong' : `${text} belongs`} to namespace ${namespace}`;
  if (holder.state === 'reserved') {
    const message = `${whose}, which keeps ${areaText(holder.area)} for ${releaseMinutes} minutes after its last valid claim; wait, use another host, or ask an administrator for \`easegress hosts assign\``;
    return diagnostic('HostNotGranted', object, path, message);
  }
  const [from, to] = [apiNamesOf(read, object.kind), apiNamesOf(read, kind)];
  const what = area === otherHosts ? 'them' : 'it, or a host that overlaps with it,';
  const why =
    holder.state === 'assigned' ? `an administrator assigned ${what} there` : `${kind} ${name} claimed ${what} first`;
  const message = `${whose}: ${why}; create a ReferenceGrant there from ${from.kind} in ${object.namespace} to ${to.kind} ${name} (group ${to.group}), or use another host`;
  return diagnostic('HostNotGranted', object, path, message);
}

/** The finding about a host that is not served because its holder is not recorded yet; otherwise null. */
export function pendingFinding(read: Reader, object: Origin, match: HostMatch | null, path: string): Diagnostic | null {
  const holder = pendingHolder(read, areaOf(match) ?? '');
  if (holder === null) return null;
  const { namespace } = holder.object;
  const text = match === null ? 'any host' : hostText(match);
  if (hasRoom(read, holder.area, namespace)) {
    const message = `${text} is served once the operator has recorded namespace ${namespace} as its holder; if this lasts, read the log of the leading operator`;
    return diagnostic('HostPending', object, path, message);
  }
  const message = `${text} is not served, because the record of host holders has no more room for namespace ${namespace}; remove unused hosts, or replace names with a wildcard`;
  return diagnostic('HostNotGranted', object, path, message);
}

/** Hosts of an HTTPServer that belong to others. */
export interface LostHosts {
  readonly diagnostics: readonly Diagnostic[];
  isLost(match: HostMatch | null): boolean;
  /** The remaining hosts of the rule. If there are none, the rule must be dropped. */
  left(rule: RuleSpec): readonly HostMatch[];
}

/** The hosts of an HTTPServer that tenancy denies to it. Null if there are none. */
export function lostHosts(read: Reader, spec: HttpServerSpec, claimant: Claimant): LostHosts | null {
  if (!isStrict(read)) return null;
  const lost = new Set<string>();
  const kept = new Map<string, HostMatch>();
  const diagnostics: Diagnostic[] = [];
  for (const rule of spec.rules) {
    const claimed = hostsOf(rule);
    const places = claimed.length === 0 ? [{ match: null, path: '' }] : claimed;
    for (const { match, path } of places) {
      const at = `spec.rules[${rule.index}]${path === '' ? '' : `.${path}`}`;
      const refused = hostRefusal(read, claimant, match, at);
      if (refused !== null) diagnostics.push(refused);
      if (refused !== null) lost.add(keyOf(match));
      else if (match !== null) kept.set(keyOf(match), match);
    }
  }
  if (lost.size === 0) return null;
  const isLost = (match: HostMatch | null): boolean => lost.has(keyOf(match));
  return {
    diagnostics,
    isLost,
    left(rule) {
      const claimed = hostsOf(rule).map(({ match }) => match);
      const wide = claimed.length === 0 ? [null] : claimed.filter(isLost);
      // A rule that loses a wider host still applies to the narrower hosts that the server's other rules declare.
      const narrower = [...kept.values()].filter((match) => wide.some((lostOne) => isWithin(match, lostOne)));
      const left = [...claimed.filter((match) => !isLost(match)), ...narrower];
      return [...new Map(left.map((match) => [keyOf(match), match])).values()];
    },
  };
}

/** Findings about an object's hosts that belong to others. The compiler need not know the object. */
export function lostHostsOf(read: Reader, { object, source }: Parsed): readonly Diagnostic[] {
  if (object === null) return [];
  // An object that is being created has no timestamp yet and counts as the newest.
  const claimant = { object: source.origin, createdAt: object.createdAt === '' ? '9999' : object.createdAt };
  if (object.kind === 'HTTPServer') return lostHosts(read, object.spec, claimant)?.diagnostics ?? [];
  const claimed = read.provided(configuredHosts).flatMap((hostsIn) => hostsIn(object));
  return claimed.flatMap(({ match, path }) => hostRefusal(read, claimant, match, path) ?? []);
}

function keyOf(match: HostMatch | null): string {
  return match === null ? '' : `${match.kind} ${match.value}`;
}

function isWithin({ kind, value }: HostMatch, wide: HostMatch | null): boolean {
  if (wide === null) return true;
  if (wide.kind === 'suffix') return (kind === 'exact' || kind === 'suffix') && value.endsWith(wide.value);
  return wide.kind === 'prefix' && kind === 'exact' && value.startsWith(wide.value);
}
