// The status of objects in the format of Easegress's `GET /status/objects`. The stats of all proxies are merged, so
// there is one member.

import { statsId, maxNames, parseEndpointPart } from '#proxy/common/contract/reports/traffic.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import { sumStats, type TrafficStats } from './stats.ts';
import { readEndpoints, readStats } from './read-stats.ts';
import type { AskFleet } from '#operator/fleet/publish/ask-fleet.ts';
import type { ReadOptions, Kinds } from '#operator/resources/kind.ts';
import { keyOf, type ObjectKey, type RawObject } from '#operator/resources/object.ts';
import { redactedObject } from '#operator/resources/redacted.ts';
import type { ObjectStatus } from '#operator/control/status/object-status.ts';
import type { Store } from '#operator/control/store.ts';
import { scopeOfUnit, parsePoolTitle } from '#proxy/common/contract/units/names.ts';
import { faultIn } from './fault.ts';
import { pathPattern, unitOf, type Units } from './names.ts';

export interface StatusSources {
  readonly askFleet: AskFleet;
  readonly compiler: { units(): Units };
  readonly compiling: Pick<ReadOptions, 'kinds'>;
  readonly store: Pick<Store, 'get'>;
  readonly statuses: { readonly all: ReadonlyMap<string, ObjectStatus> };
}

export interface MemberStatus {
  /** Redacted. */
  readonly spec: Readonly<Record<string, unknown>>;
  readonly status: Readonly<Record<string, unknown>>;
  /** Seconds since 1970. */
  readonly timestamp: number;
}

/** Easegress's default member name. */
const defaultMember = 'eg-default-name';
const topCount = 10;

/** Keyed by `eg-traffic-NAMESPACE/NAME/MEMBER`, as in Easegress. Objects that do not exist are left out. */
export async function objectStatuses(
  sources: StatusSources,
  keys: readonly ObjectKey[],
  member = defaultMember,
): Promise<Record<string, MemberStatus>> {
  const objects = keys.flatMap((key) => sources.store.get(keyOf(key)) ?? []);
  const units = sources.compiler.units();
  const own = new Map(objects.map((object): [string, AnyUnit[]] => [keyOf(object), []]));
  for (const { unit } of units.values()) {
    // A host is shared by all Ingresses that name it, so only the first origin counts.
    if (unit.origins[0] !== undefined) own.get(keyOf(unit.origins[0]))?.push(unit);
  }
  const ids = [...own.values()].flatMap(idsOf);
  const stats = new Map<string, TrafficStats>();
  const warnings = new Map<string, string>();
  for (let from = 0; from < ids.length; from += maxNames) {
    const { rows, missing } = await readStats(sources.askFleet, { names: ids.slice(from, from + maxNames) });
    for (const row of rows) stats.set(row.id, row);
    for (const { who, reason } of missing) warnings.set(who, `${who}: ${reason}`);
  }
  const result: Record<string, MemberStatus> = {};
  for (const object of objects) {
    const parts = { units, own: own.get(keyOf(object)) ?? [], stats, warnings };
    const error = faultIn(sources.statuses.all.get(keyOf(object))?.conditions);
    const isServer =
      parts.own.some(({ kind }) => kind === 'owner' || kind === 'rule') || object.kind.endsWith('Server');
    const status = isServer
      ? { name: object.name, health: error, ...(await serverStatus(sources.askFleet, parts, error)) }
      : { health: error, filters: filterStatuses(parts) };
    result[`eg-traffic-${object.namespace}/${object.name}/${member}`] = {
      spec: specOf(object, sources.compiling.kinds),
      status: { ...status, ...(warnings.size === 0 ? {} : { missing: [...warnings.values()] }) },
      timestamp: Math.floor(Date.now() / 1000),
    };
  }
  return result;
}

/** The status of one object, in the format of Easegress. Null if the object does not exist. */
export async function objectStatus(
  sources: StatusSources,
  key: ObjectKey,
  member = defaultMember,
): Promise<Record<string, MemberStatus> | null> {
  return sources.store.get(keyOf(key)) === undefined ? null : objectStatuses(sources, [key], member);
}

interface Parts {
  readonly units: Units;
  readonly own: readonly AnyUnit[];
  readonly stats: ReadonlyMap<string, TrafficStats>;
  /** Why requests are missing from `stats`. The key names the proxy or replica that has them. */
  readonly warnings: ReadonlyMap<string, string>;
}

function idsOf(own: readonly AnyUnit[]): string[] {
  const pools = own.filter(({ kind }) => kind === 'upstream').map(({ name }) => name);
  return [...trafficIds(own), ...pools];
}

/** The owners of an HTTPServer also count requests that match no path. Other objects share their owners. */
function trafficIds(own: readonly AnyUnit[]): string[] {
  const owners = own.filter(({ kind, name }) => kind === 'owner' && scopeOfUnit(name) !== 'Ingress');
  if (owners.length > 0) return owners.map(({ name }) => name);
  return own.flatMap((unit) => (unit.kind === 'rule' ? unit.content.paths.map((_, at) => statsId(unit.name, at)) : []));
}

async function serverStatus(askFleet: AskFleet, parts: Parts, error: string) {
  const { own, stats } = parts;
  const all = sumStats(trafficIds(own).flatMap((id) => stats.get(id) ?? []));
  const isIdle = all === null || all.rates.m15.requests === 0;
  const topN = isIdle ? [] : await topPaths(askFleet, parts);
  const isRunning = own.some(({ kind }) => kind === 'owner' || kind === 'rule');
  return { state: isRunning ? 'running' : 'failed', ...(error === '' ? {} : { error }), ...statOf(all), topN };
}

/**
 * The busiest, slowest and most failing endpoints, the busiest first. Returns the busiest routes instead if the proxies
 * count no endpoints, or if a proxy reports its routes but not its endpoints.
 */
async function topPaths(askFleet: AskFleet, { units, own, warnings }: Parts) {
  const isParent = ({ kind, name }: AnyUnit): boolean =>
    kind === 'rule' || (kind === 'owner' && scopeOfUnit(name) !== 'Ingress');
  const query = {
    under: own
      .filter(isParent)
      .map(({ name }) => name)
      .slice(0, maxNames),
    limit: topCount,
  };
  const sorts = ['requests', 'latency', 'failures'] as const;
  const lists = await Promise.all(sorts.map((sort) => readEndpoints(askFleet, { ...query, sort })));
  const endpoints = new Map(lists.flatMap(({ rows }) => rows).map((row) => [row.id, row]));
  const isComplete = lists.every(({ missing }) => missing.every(({ who }) => warnings.has(who)));
  if (endpoints.size > 0 && isComplete) {
    return [...endpoints.values()]
      .toSorted((a, b) => b.rates.m1.requests - a.rates.m1.requests)
      .map((row) => {
        const [, method, path] = /^(?:([A-Z]+) )?(.*)$/s.exec(parseEndpointPart(row.part).endpoint) ?? [];
        return { method, path, ...statOf(row) };
      });
  }
  return (await readStats(askFleet, { ...query, kinds: ['route'] })).rows.map((route) => {
    const path = unitOf(units, route.unit, 'rule')?.content.paths[Number(route.part)];
    return { path: path === undefined ? route.id : pathPattern(path), ...statOf(route) };
  });
}

/** Only filters with pools have a status. */
function filterStatuses({ units, own, stats }: Parts): Record<string, unknown> {
  const filters = own.flatMap((unit) => (unit.kind === 'pipeline' ? unit.content.filters : []));
  return Object.fromEntries(
    filters.map(({ name, upstreams }) => {
      const pools = Object.values(upstreams);
      const withRole = (role: string) =>
        pools
          .filter((pool) => parsePoolTitle(unitOf(units, pool, 'upstream')?.content.title ?? '').role === role)
          .map((pool) => ({ stat: statOf(stats.get(pool) ?? null) }));
      const [[mainPool], candidatePools, [mirrorPool]] = [withRole('main'), withRole('candidate'), withRole('mirror')];
      const status = {
        ...(mainPool === undefined ? {} : { mainPool }),
        ...(candidatePools.length === 0 ? {} : { candidatePools }),
        ...(mirrorPool === undefined ? {} : { mirrorPool }),
      };
      return [name, Object.keys(status).length === 0 ? null : status];
    }),
  );
}

/** Easegress has `min`, `max` and `mean` as integers, and its percentages as fractions of 1. */
function statOf(stats: TrafficStats | null) {
  const { rates, latency, totals, codes = {} } = stats ?? {};
  const windows = (['m1', 'm5', 'm15'] as const).flatMap((window): [string, number][] => {
    const { requests = 0, errors = 0 } = rates?.[window] ?? {};
    return [
      [window, requests],
      [`${window}Err`, errors],
      [`${window}ErrPercent`, requests === 0 ? 0 : errors / requests],
    ];
  });
  const whole = (['min', 'max', 'mean'] as const).map((key): [string, number] => [
    key,
    Math.round(latency?.[key] ?? 0),
  ]);
  const percentiles = (['p25', 'p50', 'p75', 'p95', 'p98', 'p99', 'p999'] as const).map((key): [string, number] => [
    key,
    Number((latency?.[key] ?? 0).toPrecision(4)),
  ]);
  return {
    count: totals?.requests ?? 0,
    errCount: totals?.errors ?? 0,
    ...Object.fromEntries([...windows, ...whole, ...percentiles]),
    reqSize: totals?.bytesIn ?? 0,
    respSize: totals?.bytesOut ?? 0,
    codes,
  };
}

function specOf(object: RawObject, kinds: Kinds): MemberStatus['spec'] {
  // A redacted object has the fields of the original.
  const { spec } = redactedObject(object, kinds) as { readonly spec: unknown };
  return { ...(typeof spec === 'object' ? spec : {}), kind: object.kind, name: object.name };
}
