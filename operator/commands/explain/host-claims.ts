// Finds the objects that declare an unserved host. After a 404, users usually want to know why their object is ignored.

import type { AnyUnit } from '#proxy/contract/units.ts';
import { hostName } from '#proxy/primitives/host-name.ts';
import { hostText } from '#proxy/contract/host-text.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import type { Judgement } from '../judge.ts';
import { whyNotOurs } from '../not-ours.ts';
import { findingLines } from '../print.ts';
import type { Input } from '../read-input.ts';

/** The maximum number of lines shown. */
const most = 20;

/** The kinds that claimsByObject() reads. */
export const claimingKinds = [
  'FunctionSpec',
  'Gateway',
  'GatewayClass',
  'GRPCRoute',
  'HTTPRoute',
  'HTTPServer',
  'Ingress',
  'IngressClass',
  'KnativeIngress',
  'ListenerSet',
];

interface Claim {
  readonly object: RawObject;
  /** Why the object is not served. If null, its findings give the reason. */
  readonly reason: string | null;
}

/** Explains why each object that declares the host does not serve it, as far as the objects show. */
export function claimsOf(host: string, input: Input, { findings, units, statuses }: Judgement): string[] {
  return claimsByObject(host, { ...input, units, statuses }).flatMap(({ object, reason }) => {
    const title = `${object.kind} ${object.namespace}/${object.name}`;
    if (reason !== null) return [`${title}: ${reason}`];
    const told = findings.filter((found) => keyOf(found.object) === keyOf(object));
    return told.length > 0 ? findingLines(told) : [`${title}: produces no routes`];
  });
}

export function claimsByObject(
  host: string,
  { objects, compiler, units, statuses }: Pick<Input, 'objects' | 'compiler'> & Omit<Judgement, 'findings'>,
): Claim[] {
  const why = whyNotOurs(objects, compiler);
  const served = listenersByOrigin(units);
  const asked = hostName(host);
  const stating = objects.filter((object) => hostsOf(object).some((stated) => covers(stated, asked)));
  return stating.slice(0, most).map((object) => {
    const reason = why(object);
    if (reason !== null) return { object, reason: `not served here: ${reason}` };
    // One that is refused may still have its hosts, which answer 503.
    const refused = statuses
      .get(keyOf(object))
      ?.conditions.some(({ type, status }) => type === 'Accepted' && status === 'False');
    const listeners = refused === true ? undefined : served.get(keyOf(object));
    return { object, reason: listeners === undefined ? null : `served on ${[...listeners].join(', ')}` };
  });
}

/** As clients name them: `port 8443 (https)`. */
function listenersByOrigin(units: Judgement['units']): Map<string, Set<string>> {
  const served = new Map<string, Set<string>>();
  for (const { unit } of units.values()) {
    if (unit.kind !== 'owner') continue;
    const listener = units.get(unit.content.listener)?.unit;
    if (listener?.kind !== 'listener') continue;
    const said = `port ${listener.name.slice(listener.name.lastIndexOf(':') + 1)} (${listener.content.protocol})`;
    for (const key of unit.origins.map(keyOf)) served.set(key, (served.get(key) ?? new Set<string>()).add(said));
  }
  return served;
}

function hostsOf({ kind, spec }: RawObject): string[] {
  if (kind === 'FunctionSpec') {
    const hosts = mappings([spec['route']]).flatMap((route) => route['hosts']);
    return hosts.filter((host) => typeof host === 'string').map(hostName);
  }
  if (['Gateway', 'ListenerSet', 'HTTPRoute', 'GRPCRoute'].includes(kind)) {
    const hosts = [spec['hostnames'], mappings(spec['listeners']).map(({ hostname }) => hostname)].flat();
    return hosts.filter((host) => typeof host === 'string').map(hostName);
  }
  if (kind === 'KnativeIngress') {
    const hosts = mappings(spec['rules']).flatMap((rule) => rule['hosts']);
    return hosts.filter((host) => typeof host === 'string').map((host) => hostName(host));
  }
  if (kind !== 'HTTPServer' && kind !== 'Ingress') return [];
  return mappings(spec['rules'])
    .flatMap((rule) => [rule['host'], ...mappings(rule['hosts']).map(({ value }) => value)])
    .filter((host) => typeof host === 'string' && host !== '')
    .map((host) => hostName(String(host)));
}

/** A wildcard counts whatever it stands for: this only says where to look. */
function covers(stated: string, host: string): boolean {
  if (stated.startsWith('*')) return host.endsWith(stated.slice(1));
  return stated.endsWith('*') ? host.startsWith(stated.slice(0, -1)) : stated === host;
}

function mappings(value: unknown): Readonly<Record<string, unknown>>[] {
  return Array.isArray(value) ? value.filter((one) => typeof one === 'object' && one !== null) : [];
}

/** A listener's hosts, shown when the requested one is not among them. */
export function hostsOfListener(units: ReadonlyMap<string, AnyUnit>, listener: string): string[] {
  const hosts = new Set<string>();
  for (const owner of units.values()) {
    if (owner.kind !== 'owner' || owner.content.listener !== listener) continue;
    for (const name of owner.content.rules) {
      const rule = units.get(name);
      if (rule?.kind === 'rule') for (const host of rule.content.hosts) hosts.add(hostText(host));
    }
  }
  return [...hosts];
}
