// Finds the objects that declare an unserved host. After a 404, users usually want to know why their object is ignored.

import { hostText } from '#proxy/common/contract/units/host-text.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import { hostName } from '#proxy/common/primitives/net/host-name.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import type { ReadOptions, Kinds } from '#operator/resources/kind.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import type { ObjectStatus } from '#operator/control/status/object-status.ts';
import { whyNotOurs } from './not-ours.ts';

/** The maximum number of lines shown. */
const max = 20;

/** The kinds that claimsByObject() reads, sorted by name. */
export function claimingKinds(kinds: Kinds): string[] {
  const claiming = kinds.all.filter(({ explain }) => explain?.hosts !== undefined);
  return claiming.map(({ kind }) => kind).toSorted((a, b) => a.localeCompare(b, 'en'));
}

interface ClaimSources {
  readonly objects: readonly RawObject[];
  readonly compiler: ReadOptions;
  readonly units: ReadonlyMap<string, CompiledUnit>;
  readonly statuses: ReadonlyMap<string, ObjectStatus>;
}

interface Claim {
  readonly object: RawObject;
  /** Why the object is not served. If null, its findings give the reason. */
  readonly reason: string | null;
}

export function claimsByObject(host: string, { objects, compiler, units, statuses }: ClaimSources): Claim[] {
  const why = whyNotOurs(objects, compiler);
  const served = listenersByOrigin(units);
  const asked = hostName(host);
  const claimants = objects.filter((object) =>
    hostsOf(object, compiler.kinds).some((claimed) => covers(claimed, asked)),
  );
  return claimants.slice(0, max).map((object) => {
    const reason = why(object);
    if (reason !== null) return { object, reason: `not served here: ${reason}` };
    // A refused object may still hold its hosts, which respond with 503.
    const refused = statuses
      .get(keyOf(object))
      ?.conditions.some(({ type, status }) => type === 'Accepted' && status === 'False');
    const listeners = refused === true ? undefined : served.get(keyOf(object));
    return { object, reason: listeners === undefined ? null : `served on ${[...listeners].join(', ')}` };
  });
}

/** Listeners as clients see them: `port 8443 (https)`. */
function listenersByOrigin(units: ClaimSources['units']): Map<string, Set<string>> {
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

function hostsOf({ kind, spec }: RawObject, kinds: Kinds): string[] {
  const claimed = kinds.get(kind)?.explain?.hosts?.(spec) ?? [];
  return claimed.flatMap((host) => (typeof host === 'string' && host !== '' ? hostName(host) : []));
}

/** All kinds of wildcard match alike, because the result is only a hint about where to look. */
function covers(claimed: string, host: string): boolean {
  if (claimed.startsWith('*')) return host.endsWith(claimed.slice(1));
  return claimed.endsWith('*') ? host.startsWith(claimed.slice(0, -1)) : claimed === host;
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
