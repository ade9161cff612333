// Decides whether a change of a host touches a protection or removes a route. Refusals after such a change may be intended,
// and undoing it could reopen what was closed on purpose, so every doubt counts as a yes. Filters are only known by their
// schemas.

import type { AccessFields, AccessGroup } from '#proxy/common/contract/access.ts';
import { type AnyUnit, type PipelineContent, upstreamContent } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { filterSchemas, upstreamAccess } from '#proxy/filters/schemas.ts';
import type { z } from 'zod';
import { fieldChanges } from '#operator/compile/pipelines/field-changes.ts';
import {
  type HostRoutes,
  listenerPipelinesOf,
  type Route,
  servesHttp,
  type UnitLookup,
  type UnitVersions,
} from './affected-hosts.ts';

type Filter = PipelineContent['filters'][number];

/** `hasWrongBackend`: the route is only closed because its backend does not exist. */
export function isProtective(
  { before, after }: HostRoutes,
  units: UnitVersions,
  hasWrongBackend: (route: Route) => boolean,
): boolean {
  const [old, now] = [Map.groupBy(before, matchOf), Map.groupBy(after, matchOf)];
  if ([...old.keys()].some((match) => !now.has(match))) return true;
  const isKey = (name: string): boolean => /^(?:certificate|consumers)\//.test(name) && units.changed.has(name);
  return [...now].some(([match, routes]) =>
    routes.some((route, index) => {
      // The backends of a split have the same match.
      const former = old.get(match)?.[index] ?? old.get(match)?.[0];
      if (route.units.some(isKey)) return true;
      if (isClosed(route) && (former === undefined || !isClosed(former)) && !hasWrongBackend(route)) return true;
      return former === undefined ? addsProtection(route, before, units) : protectsDifferently(former, route, units);
    }),
  );
}

/** For a changed unit that belongs to no HTTP host, such as one of MQTT, of a TCP route or of the mesh. */
export function mayProtect(unit: AnyUnit | undefined): boolean {
  if (unit?.kind === 'pipeline') return unit.content.filters.some(isGuard);
  if (unit?.kind === 'rule') return unit.content.paths.some(({ callers }) => callers !== undefined);
  if (unit?.kind === 'owner') return !servesHttp(unit) || unit.content.listenerFilters !== undefined;
  return ['broker', 'mesh', 'consumers', 'certificate'].includes(unit?.kind ?? '');
}

function matchOf({ owner, path: content }: Route): string {
  const { path, pathPrefix, pathRegexp, methods, headers, matchAllHeader, queries, matchAllQuery } = content;
  const conditions = [methods, headers, matchAllHeader, queries, matchAllQuery];
  return JSON.stringify([owner.content.listener, path, pathPrefix, pathRegexp, conditions]);
}

function isClosed({ path }: Route): boolean {
  return path.pipeline === null && path.redirect === undefined;
}

/** Whether a new route has a protection that not all former routes of its host had. */
function addsProtection(route: Route, former: readonly Route[], units: UnitVersions): boolean {
  const { owner, rule, path } = route;
  if ([owner.content.ipFilter, rule.content.ipFilter, path.ipFilter, path.callers].some(Boolean)) return true;
  const wasEverywhere = (name: string): boolean =>
    former.length > 0 && !units.changed.has(name) && former.every(({ pipelines }) => pipelines.includes(name));
  return route.pipelines.some(
    (name) => pipelineOf(units.after, name)?.filters.some(isGuard) === true && !wasEverywhere(name),
  );
}

function protectsDifferently(old: Route, now: Route, units: UnitVersions): boolean {
  if (!sameValue(restrictionsOf(old, units.before), restrictionsOf(now, units.after))) return true;
  if (sameValue(old.pipelines, now.pipelines) && !now.units.some((name) => units.changed.has(name))) return false;
  const [before, after] = [filtersOf(old, units.before), filtersOf(now, units.after)];
  return [...new Set([...before.keys(), ...after.keys()])].some((kind) => {
    const [olds = [], nows = []] = [before.get(kind), after.get(kind)];
    const indexes = [...(olds.length > nows.length ? olds : nows).keys()];
    return indexes.some((index) => filterDiffers(kind, olds[index], nows[index], units));
  });
}

/** The settings outside filters that restrict access, and the flows that could lead around a guard. */
function restrictionsOf({ owner, rule, path, pipelines }: Route, lookup: UnitLookup): unknown {
  const listener = lookup(owner.content.listener)?.unit;
  const { tls, trustedPeers } = listener?.kind === 'listener' ? listener.content : {};
  const flows = pipelines.flatMap((name) => {
    const pipeline = pipelineOf(lookup, name);
    return pipeline?.filters.some(isGuard) === true ? [pipeline.flow] : [];
  });
  const addresses = [owner.content.ipFilter, rule.content.ipFilter, path.ipFilter, trustedPeers];
  const encryption = [tls, owner.content.tls, owner.content.certificates, path.redirect];
  const bodyLimit = path.clientMaxBodySize || owner.content.clientMaxBodySize;
  const order = [listenerPipelinesOf(rule, lookup), flows, owner.content.fallthrough];
  return [addresses, encryption, path.callers, bodyLimit, order];
}

function filterDiffers(kind: string, old: Filter | undefined, now: Filter | undefined, units: UnitVersions): boolean {
  const [oldPools, newPools] = [poolsOf(old, units.before), poolsOf(now, units.after)];
  if (!sameValue([old?.values, old?.sharedValues], [now?.values, now?.sharedValues])) return true;
  const schema = filterSchemas.get(kind);
  if (schema === undefined || [old, now].some((filter) => filter !== undefined && isGuard(filter)))
    return !sameValue([old?.spec, oldPools], [now?.spec, newPools]);
  // A filter that only responds or forwards, and is added or removed, is another backend.
  if ((old === undefined || now === undefined) && (schema.role === 'forwarder' || schema.role === 'responder'))
    return false;
  return (
    bearsOnAccess(schema.spec, schema.access, old?.spec, now?.spec) ||
    newPools.some((pool, index) => bearsOnAccess(upstreamContent, upstreamAccess, oldPools[index] ?? oldPools[0], pool))
  );
}

/** The schemas call a stricter value harmless, so both directions are tried. */
function bearsOnAccess(
  schema: z.ZodType,
  access: AccessFields | AccessGroup | undefined,
  ...[a, b]: unknown[]
): boolean {
  const field = { schema, access, path: '' };
  return fieldChanges(field, [a, b]).length > 0 || fieldChanges(field, [b, a]).length > 0;
}

/** Users' own code may refuse requests too. */
function isGuard({ kind, spec }: Filter): boolean {
  const schema = filterSchemas.get(kind);
  if (schema === undefined || schema.role === 'guard' || schema.runsModule === true) return true;
  return (schema.refusals?.(spec).length ?? 0) > 0;
}

function filtersOf({ pipelines }: Route, lookup: UnitLookup): Map<string, Filter[]> {
  const filters = pipelines.flatMap((name) => pipelineOf(lookup, name)?.filters ?? []);
  return Map.groupBy(filters, ({ kind }) => kind);
}

function poolsOf(filter: Filter | undefined, lookup: UnitLookup): unknown[] {
  return Object.values(filter?.upstreams ?? {}).map((name) => lookup(name)?.unit.content);
}

function pipelineOf(lookup: UnitLookup, name: string): PipelineContent | undefined {
  const unit = lookup(name)?.unit;
  return unit?.kind === 'pipeline' ? unit.content : undefined;
}
