// Decides whether clients can call a function at `/fn/NAMESPACE/NAME`, the route that it has by default. They cannot if the
// function is a cron job, or if that route would lead around a protection. To keep edits cheap, the routes of a namespace
// are only examined for a function that has the default route and that some object calls.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { isMapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { functionSchema } from '#proxy/filters/schemas.ts';
import { type CellKind, type InputKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { objects } from '#operator/compile/engine/inputs.ts';
import type { ClaimContext } from '#operator/compile/options.ts';
import { checksOf, filtersOf, guardsOf, outerChecks } from '#operator/compile/routes/route-checks.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { routePath } from '../resources/route.ts';

/** The keys of the objects that name a function in a filter or as a backend. Key: the function's object key. */
const callers: InputKind<Group<string> | null> = { name: 'function-callers', level: 0, absent: null };
/** The keys of the routes that name a Pipeline or Filter, and so may reach a function through it. Key: the namespace. */
const routesWithFilters: InputKind<Group<string> | null> = { name: 'routes-with-filters', level: 0, absent: null };

/** `object` is null if it is unusable. It still counts as a caller, so that an error does not make its functions public. */
export function callerClaims(object: TypedObject | null, { add, source: { origin }, spec }: ClaimContext): void {
  const named = hasFilters(origin) ? calledIn(spec) : object === null ? [] : namedBy(object);
  if (named.length === 0) return;
  const claim = { member: keyOf(origin), value: keyOf(origin) };
  for (const name of new Set(named.flatMap((one) => (one.kind === 'FunctionSpec' ? one.name : []))))
    add(callers, { key: `FunctionSpec/${origin.namespace}/${name}`, ...claim });
  if (named.some(({ kind }) => kind !== 'FunctionSpec')) add(routesWithFilters, { key: origin.namespace, ...claim });
}

type Named = Pick<Origin, 'kind' | 'name'>;

function hasFilters({ kind }: Named): boolean {
  return kind === 'Pipeline' || kind === 'Filter' || kind === 'GlobalFilter';
}

/** The functions that the filters in a spec name. It takes the spec as it was written, which may be invalid. */
function calledIn(spec: Readonly<Record<string, unknown>>): Named[] {
  const lists = [spec, spec['beforePipeline'], spec['afterPipeline']].map((part) => mappingOf(part)['filters']);
  return calledBy([spec, ...lists.flat()].filter(isMapping).map((one) => ({ kind: one['kind'], spec: one })));
}

/** The functions, Pipelines and Filters that a route sends requests to. An empty name stands for any Pipeline. */
function namedBy(object: TypedObject): readonly Named[] {
  const isOwn = ({ kind }: Named): boolean => /^(?:FunctionSpec|Pipeline|Filter)$/.test(kind);
  if (object.kind === 'HTTPServer') return [{ kind: 'Pipeline', name: '' }];
  if (object.kind === 'FunctionSpec') return object.spec.route.pipelineRef ? [{ kind: 'Pipeline', name: '' }] : [];
  if (object.kind === 'Ingress') {
    const { filters, rules, defaultBackend } = object.spec;
    const backends = [...rules.flatMap(({ paths }) => paths.map(({ backend }) => backend)), defaultBackend];
    return [...(filters ?? []), ...backends.flatMap((one) => (one !== null && 'name' in one ? [one] : []))].filter(
      isOwn,
    );
  }
  if (object.kind !== 'HTTPRoute' && object.kind !== 'GRPCRoute') return [];
  const all = object.spec.rules.flatMap(({ filters, backendRefs }): Named[] => [
    ...[filters, ...backendRefs.map((one) => one.filters)].flat().flatMap(({ extensionRef }) => extensionRef ?? []),
    ...backendRefs,
  ]);
  return all.filter(isOwn);
}

function calledBy(
  filters: readonly { readonly kind: unknown; readonly spec: Readonly<Record<string, unknown>> | null }[],
): Named[] {
  return filters.flatMap(({ kind, spec }) => {
    const name = spec?.['function'];
    return kind === functionSchema.kind && typeof name === 'string' ? [{ kind: 'FunctionSpec', name }] : [];
  });
}

/** The note that says why clients cannot use the default route, or null. Key: the function's object key. */
export const closedDefaultCell: CellKind<Diagnostic | null> = {
  name: 'function-closed-default',
  level: levels.hostTables,
  same: sameValue,
  compute(key, read) {
    const { object, raw } = read.get(objects, key) ?? {};
    if (object?.kind !== 'FunctionSpec' || object.spec.refused) return null;
    const { kind, namespace, name, spec } = object;
    const { hosts, path, visibility } = spec.route;
    if (hosts.length > 0 || path !== undefined || visibility !== 'public') return null;
    const isJob =
      spec.triggers.length > 0 &&
      spec.triggers.every(({ cron }) => cron !== undefined) &&
      Object.keys(mappingOf(raw?.spec['route'])).length === 0;
    const protector = isJob ? undefined : protectorOf(read, object);
    if (!isJob && protector === undefined) return null;
    const reason =
      protector === undefined ? 'the function is a cron job' : `${protector.replace('/', ' ')} protects it`;
    const message = `clients cannot call the function at ${routePath(object)}, because ${reason}; to make it public there, set \`route.path: ${routePath(object)}\``;
    return diagnostic('FunctionNotPublic', { kind, namespace, name }, 'spec.route', message);
  },
};

/** The key of an object that leads to the function through a check that the function's own route lacks. */
function protectorOf(read: Reader, object: TypedObject<'FunctionSpec'>): string | undefined {
  const { namespace, name, spec } = object;
  const direct = membersOf(read.get(callers, keyOf(object)));
  const before = spec.route.pipelineRef?.name;
  const own = before === undefined ? [] : guardsOf(read, { kind: 'Pipeline', namespace, name: before });
  if (direct.length === 0 || own.some(({ identifies }) => identifies === true)) return undefined;
  // The filters of a missing or invalid object are unknown, so that object is assumed to protect.
  const isBroken = (one: Origin): boolean =>
    hasFilters(one) && one.name !== '' && filtersOf(read, one).every((filter) => filter.spec === null);
  const search: Search = {
    calls: (one) => {
      if (one.kind === 'FunctionSpec') return one.name === name;
      if (isBroken(one)) return direct.some((key) => key === keyOf(one) || key.startsWith('Filter/'));
      return calledBy(filtersOf(read, one)).some((called) => called.name === name);
    },
    isAvoided: (one) => isBroken(one) || guardsOf(read, one).some((guard) => !own.includes(guard)),
  };
  const candidates = [...direct, ...membersOf(read.get(routesWithFilters, namespace))];
  return candidates.find((other) => other !== keyOf(object) && protectsCall(read, other, search));
}

interface Search {
  /** Whether the object is the function, or calls it. */
  readonly calls: (one: Origin) => boolean;
  /** Whether the object has a check that the function's own route lacks. */
  readonly isAvoided: (one: Origin) => boolean;
}

function protectsCall(read: Reader, key: string, { calls, isAvoided }: Search): boolean {
  const { object = null, source } = read.get(objects, key) ?? {};
  if (source !== undefined && calls(source.origin) && isAvoided(source.origin)) return true;
  if (object === null) return false;
  const routes = checksOf(read, object)
    .map(({ restricts, through }) => ({
      restricts,
      through: through.map((one) => ({ ...one, namespace: object.namespace })),
    }))
    .filter(({ through }) => through.some(calls));
  if (routes.length === 0) return false;
  const outer = read.provided(outerChecks).flatMap((of) => of(read, object) ?? []);
  const around = outer.flatMap(({ through }) => through.flatMap((other) => read.get(objects, other)?.object ?? []));
  const hasCertificates = object.kind === 'HTTPServer' && object.spec.clientCa !== '';
  const isRestricted = hasCertificates || [...routes, ...outer].some(({ restricts }) => restricts);
  return isRestricted || [...routes.flatMap(({ through }) => through), ...around].some(isAvoided);
}

function membersOf(group: Group<string> | null): string[] {
  return Array.from(group?.entries() ?? [], ([, key]) => key);
}
