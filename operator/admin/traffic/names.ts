// Human-readable names. Proxies send only unit names, so the rest comes from what the operator has compiled.

import { pipelinesOf } from '#proxy/common/contract/units/route-plan.ts';
import { type StreamContent, streamProtocolOf } from '#proxy/common/contract/units/stream-unit.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import type { TrafficStats } from './stats.ts';
import type {
  HostMatch,
  Origin,
  PathContent,
  Unit,
  UnitKind,
  OwnerContent,
} from '#proxy/common/contract/units/units.ts';
import { parseEndpointPart } from '#proxy/common/contract/reports/traffic.ts';
import { keyOfUnit, parseEndpoints, portOfListener, unitName } from '#proxy/common/contract/units/names.ts';

export type Units = ReadonlyMap<string, CompiledUnit>;

export function unitOf<K extends UnitKind>(units: Units, name: string | null, kind: K): Unit<K> | null {
  const unit: Unit | undefined = units.get(name ?? '')?.unit;
  // The comparison has checked the kind.
  return unit?.kind === kind ? (unit as Unit<K>) : null;
}

export function objectOf(units: Units, unit: string | null): Origin | null {
  return units.get(unit ?? '')?.unit.origins[0] ?? null;
}

/** The pipelines that run for a route: its main pipeline, the attached pipelines, and those of a GlobalFilter. */
export function pipelinesOfRoute(
  units: Units,
  route: Pick<TrafficStats, 'unit' | 'part'> & Partial<TrafficStats>,
): Unit<'pipeline'>[] {
  const { unit: rule, part, row } = route;
  const path = unitOf(units, rule, 'rule')?.content.paths[Number(part)];
  // Until the first request after an edit, the statistics still name the route's former pipeline.
  const names = [row?.pipeline ?? '', ...pipelinesOf({ path })];
  for (const { unit } of units.values()) {
    if (unit.kind === 'owner' && unit.content.rules.includes(rule)) names.push(...pipelinesOf({ owner: unit.content }));
  }
  return [...new Set(names)].flatMap((name) => unitOf(units, name, 'pipeline') ?? []);
}

/** Returns the id of a row whose unit no longer exists. */
export function nameOf(units: Units, { id, unit: name, part }: Pick<TrafficStats, 'id' | 'unit' | 'part'>): string {
  const unit = units.get(name)?.unit;
  if (unit?.kind === 'listener') {
    const { protocol, streams = protocol, address, port } = unit.content;
    return `${streams} ${joinHostPort(address, port)}`;
  }
  if (unit?.kind === 'owner') {
    const hosts = unit.content.rules.flatMap((rule) => hostsOf(unitOf(units, rule, 'rule')?.content.hosts ?? []));
    const port = unitOf(units, unit.content.listener, 'listener')?.content.port;
    return `${firstOf([...new Set(hosts)])}${port === undefined ? '' : ` on port ${port}`}`;
  }
  if (unit?.kind === 'rule') {
    const stream = streamName(units, unitOf(units, unitName('owner', keyOfUnit(name)), 'owner')?.content);
    if (stream !== null) return stream;
    const path = unit.content.paths[Number(part)];
    return path === undefined ? id : routeName(unit.content.hosts, path);
  }
  if (unit?.kind === 'pipeline') return part === '' ? unit.content.title : part;
  if (unit?.kind === 'upstream') return part === '' ? unit.content.title : `${part} in ${unit.content.title}`;
  return id;
}

/** Such as `GET /api/orders/* in shop.test/*`. */
export function endpointNameOf(units: Units, { unit, part }: Pick<TrafficStats, 'unit' | 'part'>): string {
  const { route, endpoint } = parseEndpointPart(part);
  return `${endpoint} in ${nameOf(units, { id: unit, unit, part: route })}`;
}

/** `TCP :5432` or `TLS db.test`. Null if the owner serves HTTP. */
export function streamName(units: Units, owner: OwnerContent | undefined): string | null {
  if (owner?.stream === undefined) return null;
  const hosts = unitOf(units, owner.rules[0] ?? '', 'rule')?.content.hosts ?? [];
  const port = `:${portOfListener(owner.listener)}`;
  return `${streamProtocolOf(owner.stream)} ${hosts.length === 0 ? port : firstOf(hostsOf(hosts))}`;
}

/** `shop/postgres:5432`, for each backend. */
export function streamTargets({ backends }: StreamContent): string {
  const named = backends.map(({ endpoints }) => {
    if (endpoints === null) return '(invalid)';
    const { namespace, name, port } = parseEndpoints(endpoints);
    return /^\d/.test(port) ? `${namespace}/${name}:${Number.parseInt(port, 10)}` : endpoints;
  });
  return named.join(', ') || '(no backend)';
}

/** `/cart*`. */
export function pathPattern({ path, pathPrefix, pathRegexp }: PathContent): string {
  if (path !== '' && pathPrefix === `${path}/`) return `${pathPrefix}*`;
  return path || (pathPrefix && `${pathPrefix}*`) || (pathRegexp && `~${pathRegexp}`) || '/*';
}

/** `GET shop.test/cart* [X-Canary]`. Shows only the keys of conditions, because their values may be secret. */
export function routeName(hosts: readonly HostMatch[], path: PathContent): string {
  const [host = '', ...others] = hosts.length === 0 ? [] : hostsOf(hosts);
  const keys = [...path.headers.map(({ key }) => key), ...path.queries.map(({ key }) => `?${key}`)];
  const share = path.share === undefined ? [] : [`${path.share.weight}:${path.share.rest}`];
  const conditions = [...keys, ...share].join(' ');
  return [
    path.methods.join(','),
    `${host}${pathPattern(path)}`,
    others.length === 0 ? '' : `+${others.length}`,
    conditions && `[${conditions}]`,
  ]
    .filter((text) => text !== '')
    .join(' ');
}

function hostsOf(hosts: readonly HostMatch[]): string[] {
  if (hosts.length === 0) return ['*'];
  return hosts.map(
    ({ kind, value }) =>
      ({ exact: value, suffix: `*${value}`, label: `*${value}`, prefix: `${value}*`, regexp: `~${value}` })[kind],
  );
}

function firstOf([first = '*', ...others]: readonly string[]): string {
  return others.length === 0 ? first : `${first} +${others.length}`;
}
