// Warns if a function that is reached through a protection is also open at `/fn/NAMESPACE/NAME`, the route that it has by
// default. To keep edits cheap, the routes of a namespace are only examined for a function that has that default route and
// that some object calls.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { functionSchema } from '#proxy/filters/schemas.ts';
import { type CellKind, type InputKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { objects } from '#operator/compile/engine/inputs.ts';
import type { AddClaim } from '#operator/compile/options.ts';
import { checksOf, filtersOf, guardsOf, outerChecks } from '#operator/compile/routes/route-checks.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { routePath } from '../resources/route.ts';

/** The keys of the objects that name a function in a filter or as a backend. Key: the function's object key. */
const callers: InputKind<Group<string> | null> = { name: 'function-callers', level: 0, absent: null };
/** The keys of the routes that name a Pipeline or Filter, and so may reach a function through it. Key: the namespace. */
const routesWithFilters: InputKind<Group<string> | null> = { name: 'routes-with-filters', level: 0, absent: null };

export function callerClaims(object: TypedObject, add: AddClaim): void {
  const named = namedBy(object);
  if (named.length === 0) return;
  const claim = { member: keyOf(object), value: keyOf(object) };
  for (const name of new Set(named.flatMap((one) => (one.kind === 'FunctionSpec' ? one.name : []))))
    add(callers, { key: `FunctionSpec/${object.namespace}/${name}`, ...claim });
  if (named.some(({ kind }) => kind !== 'FunctionSpec')) add(routesWithFilters, { key: object.namespace, ...claim });
}

type Named = Pick<Origin, 'kind' | 'name'>;

/** The functions, Pipelines and Filters that an object sends requests to. */
function namedBy(object: TypedObject): readonly Named[] {
  const isOwn = ({ kind }: Named): boolean => /^(?:FunctionSpec|Pipeline|Filter)$/.test(kind);
  if (object.kind === 'HTTPServer') return [{ kind: 'Pipeline', name: '' }];
  if (object.kind === 'FunctionSpec') return object.spec.route.pipelineRef ? [{ kind: 'Pipeline', name: '' }] : [];
  if (object.kind === 'Pipeline') return calledBy(object.spec.filters);
  if (object.kind === 'Filter') return calledBy([object.spec]);
  if (object.kind === 'GlobalFilter')
    return [object.spec.beforePipeline, object.spec.afterPipeline].flatMap((one) => calledBy(one?.filters ?? []));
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
  filters: readonly { readonly kind: string; readonly spec: Readonly<Record<string, unknown>> | null }[],
): Named[] {
  return filters.flatMap(({ kind, spec }) => {
    const name = spec?.['function'];
    return kind === functionSchema.kind && typeof name === 'string' ? [{ kind: 'FunctionSpec', name }] : [];
  });
}

/** Key: the function's object key. */
export const bypassedChecksCell: CellKind<readonly Diagnostic[]> = {
  name: 'function-bypassed-checks',
  level: levels.hostTables,
  same: sameValue,
  compute(key, read) {
    const object = read.get(objects, key)?.object;
    if (object?.kind !== 'FunctionSpec' || object.spec.refused) return [];
    const { kind, namespace, name, spec } = object;
    const { hosts, path, visibility, pipelineRef } = spec.route;
    if (hosts.length > 0 || path !== undefined || visibility !== 'public') return [];
    const direct = membersOf(read.get(callers, key));
    const own =
      pipelineRef === undefined ? [] : guardsOf(read, { kind: 'Pipeline', namespace, name: pipelineRef.name });
    if (direct.length === 0 || own.some(({ identifies }) => identifies === true)) return [];
    const isAvoided = (one: Origin): boolean => guardsOf(read, one).some((guard) => !own.includes(guard));
    const candidates = [...direct, ...membersOf(read.get(routesWithFilters, namespace))];
    const avoided = candidates.find((other) => other !== key && protectsCall(read, other, name, isAvoided));
    if (avoided === undefined) return [];
    const message = `${avoided.replace('/', ' ')} protects this function, but anyone can also call it at ${routePath(object)} of any host; set \`route.visibility: none\`, or set \`route.path\` if it should be public`;
    return [diagnostic('FunctionAlsoPublic', { kind, namespace, name }, 'spec.route', message)];
  },
};

/** Whether the object leads to the function through a check that the function's own route lacks. */
function protectsCall(read: Reader, key: string, name: string, isAvoided: (one: Origin) => boolean): boolean {
  const object = read.get(objects, key)?.object ?? null;
  if (object === null) return false;
  const calls = (one: Origin): boolean =>
    one.kind === 'FunctionSpec'
      ? one.name === name
      : calledBy(filtersOf(read, one)).some((called) => called.name === name);
  if (calls(object) && isAvoided(object)) return true;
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
