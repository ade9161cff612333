// Decides what one hostname of a route gets on one listener. Other listeners of the Gateway keep the hosts for which
// they are more specific. On shared ports, tenancy, HTTPServers and Ingresses also affect the result.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { lostByAge } from '#operator/compile/routes/age-warnings.ts';
import { serverBefore } from '#operator/compile/routes/hosts.ts';
import { anyHost } from '#operator/dialects/ingress/compile/claims.ts';
import { guardFinding, guardOf, holderOf, protectsHost } from '#operator/dialects/ingress/compile/holder.ts';
import { ingressPortCell } from '#operator/dialects/ingress/compile/listeners.ts';
import { memberOrigin, memberTitle } from '#operator/dialects/ingress/compile/member-id.ts';
import { servedMembers } from '#operator/dialects/ingress/compile/order.ts';
import { areaOf, seniority } from '#operator/compile/tenancy/areas.ts';
import { holderAgainst } from '#operator/compile/tenancy/holders.ts';
import { hostRefusal, isStrict, mayAnswerFor, pendingFinding } from '#operator/compile/tenancy/hosts.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { ServedListener } from './attachment.ts';
import { type Bypass, bypassesOf } from './bypasses.ts';
import { hostnamesTakenBelow, isTakenFrom } from '../gateways/set-rivals.ts';
import { hostMatchOf } from '../hostnames.ts';
import { matchKey, pathKey } from './match-claims.ts';
import { matchesOf, type RouteObject } from './matches.ts';

export interface HostShare {
  /** Hostnames within it that belong to other listeners. */
  readonly except: readonly string[];
  /** Positions among the route's matches for which an older Ingress or function has the same path. */
  readonly yielding: readonly number[];
  /** The host responds with 503. */
  readonly closed: boolean;
}

export interface HostVerdict {
  /** Null if the hostname is not served. */
  readonly share: HostShare | null;
  readonly diagnostics: readonly Diagnostic[];
  readonly bypasses?: readonly Bypass[];
  /** An HTTPServer gets all requests for the hostname. */
  readonly isTaken?: true;
}

interface Hosted<Route = RouteObject> {
  readonly route: Route;
  readonly origin: Origin;
  readonly listener: ServedListener;
  readonly hostname: string;
}

type AnyRoute = RouteObject | TypedObject<'TLSRoute'>;

export function hostVerdict(read: Reader, hosted: Hosted<AnyRoute>): HostVerdict {
  const { route, listener, hostname } = hosted;
  if (isTakenFrom(read, listener, hostname)) return { share: null, diagnostics: [] };
  const except = hostnamesTakenBelow(read, listener, hostname);
  const alone = { except, yielding: [], closed: false };
  if (listener.placement.kind !== 'shared') return { share: alone, diagnostics: [] };
  const refusal = tenancyRefusal(read, hosted);
  if (refusal !== null) return { share: null, diagnostics: [refusal] };
  const server = serverBefore(read, listener.port, hostMatchOf(hostname));
  if (server !== '') {
    const message = `HTTPServer ${server} also serves ${describeHostname(hostname)} on port ${listener.port} and takes precedence, so this route gets no requests there; use another hostname`;
    const diagnostics = [diagnostic('HostConflict', hosted.origin, fieldOf(hosted), message)];
    return { share: alone, diagnostics, isTaken: true };
  }
  if (read.get(ingressPortCell, listener.scheme) !== listener.unit) return { share: alone, diagnostics: [] };
  if (route.kind === 'TLSRoute') return { share: alone, ...beforeIngress(read, hosted) };
  const { yielding, closed, ...found } = amongIngresses(read, { ...hosted, route });
  return { share: { except, yielding, closed }, ...found };
}

/** Why an ACME solver route (solvers.ts) may not answer challenges for its hostname, or null if it may. */
export function challengeRefusal(read: Reader, hosted: Hosted): Diagnostic | null {
  const { origin, listener, hostname } = hosted;
  const isAllowed =
    listener.placement.kind === 'shared'
      ? !isStrict(read) || mayAnswerFor(read, origin.namespace, hostname)
      : listener.gateway.startsWith(`${origin.namespace}/`) || !isTakenFrom(read, listener, hostname);
  if (isAllowed) return null;
  const message = `${hostname} belongs to an object in another namespace, so its challenges are not answered from here; request the certificate there`;
  return diagnostic('ChallengeNotAllowed', origin, fieldOf(hosted), message);
}

function tenancyRefusal(read: Reader, hosted: Hosted<AnyRoute>): Diagnostic | null {
  if (!isStrict(read)) return null;
  const { route, origin, listener, hostname } = hosted;
  if (route.spec.hostnames.length === 0 && hostMatchOf(hostname)?.kind !== 'exact') {
    const message = `a route for ${describeHostname(hostname)} would get the requests that other namespaces do not match, so it is not served on Gateway ${listener.gateway} with \`tenancy: strict\`; set \`hostnames\``;
    return diagnostic('HostNotGranted', origin, 'spec.hostnames', message);
  }
  const match = hostMatchOf(hostname);
  const holder = holderAgainst(
    read,
    { object: origin, order: seniority(origin, route.createdAt) },
    areaOf(match) ?? '',
  );
  // A Gateway or ListenerSet shares its hosts with the routes that it allows.
  if (holder !== null && keyOf(holder) === listener.parent) return pendingFinding(read, origin, match, fieldOf(hosted));
  return hostRefusal(read, { object: origin, createdAt: route.createdAt }, match, fieldOf(hosted));
}

/** A connection goes to a TLSRoute or to the Ingresses of its host, whichever is older. */
function beforeIngress(read: Reader, hosted: Hosted<AnyRoute>): Omit<HostVerdict, 'share'> {
  const { route, origin, hostname } = hosted;
  const [first] = hostname === '' || hostname.startsWith('*') ? [] : servedMembers(read, hostname);
  if (first === undefined) return { diagnostics: [] };
  const [member, { id }] = first;
  const isTaken = member.slice(0, member.indexOf(' ')) <= route.createdAt;
  const message = `${memberTitle(id)} also has ${hostname}, and the older of the two gets all TLS connections; use another hostname`;
  const diagnostics = [diagnostic('HostConflict', origin, fieldOf(hosted), message)];
  return isTaken ? { diagnostics, isTaken } : { diagnostics };
}

function amongIngresses(read: Reader, hosted: Hosted): Omit<HostShare, 'except'> & Omit<HostVerdict, 'share'> {
  const { route, origin, hostname } = hosted;
  const order = seniority(origin, route.createdAt);
  const taken = new Map<string, string>();
  const host = hostname === '' ? anyHost : hostname;
  const members = Array.from(servedMembers(read, host), ([member, claim]) => ({
    ...claim,
    isOlder: seniority(memberOrigin(claim.id), member.slice(0, member.indexOf(' '))) < order,
  }));
  for (const { id, places, isOlder } of members) {
    for (const { key, only } of isOlder ? places : []) {
      const same = only === undefined ? pathKey(key) : `${pathKey(key)}\n${only}`;
      if (!taken.has(same)) taken.set(same, id);
    }
  }
  const yielding: number[] = [];
  const diagnostics: Diagnostic[] = [];
  for (const [index, match] of taken.size === 0 ? [] : matchesOf(route).matches.entries()) {
    const winner = taken.get(matchKey(match));
    if (winner === undefined) continue;
    yielding.push(index);
    const message = `${memberTitle(winner)} has the same path of ${describeHostname(hostname)} and takes precedence; remove the path there to move its requests to this route`;
    diagnostics.push(
      ...lostByAge(read, diagnostic('PathConflict', origin, match.field, message), memberOrigin(winner)),
    );
  }
  const holder = holderOf(read, host);
  // Without a record, the oldest object holds the host, and that may be this route.
  const isOldest = !holder.isRecorded && members[0]?.isOlder !== true;
  const guard = guardOf(
    isOldest ? { ...holder, namespace: origin.namespace } : holder,
    origin.namespace,
    members.filter(protectsHost),
  );
  if (guard !== undefined) {
    diagnostics.push(guardFinding(guard, describeHostname(hostname), { object: origin, path: fieldOf(hosted) }));
  }
  const closed = guard?.closes === true;
  const bypasses = closed ? [] : bypassesOf(route, members, yielding);
  for (const { field, ingress, path } of bypasses) {
    const message = `Ingress ${ingress} restricts access to ${path} of ${describeHostname(hostname)}, but not for the requests that this match takes from it; unless they are public, add an \`ExtensionRef\` to a Pipeline that checks them`;
    diagnostics.push(diagnostic('ProtectionBypassed', origin, field, message));
  }
  return { yielding, closed, diagnostics, bypasses };
}

function fieldOf({ route, hostname }: Hosted<AnyRoute>): string {
  const index = route.spec.hostnames.indexOf(hostname);
  return index === -1 ? 'spec.hostnames' : `spec.hostnames[${index}]`;
}

function describeHostname(hostname: string): string {
  return hostname === '' ? 'any host' : hostname;
}
