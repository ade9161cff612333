// Finds what protects the routes of an object of any kind, for warnings about ways around a protection.

import type { Origin } from '#proxy/common/contract/units/units.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import type { HttpServerSpec } from '#operator/resources/http-server/http-server.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { Hook, Reader } from '../engine/graph.ts';
import { find, objects } from '../engine/inputs.ts';
import { isGuard } from '../pipelines/flow-walk.ts';
import { globalFilterCell, pipelineCell } from '../pipelines/pipelines.ts';

interface RouteChecks {
  /** The route itself refuses some requests. */
  readonly restricts: boolean;
  /** The objects of its namespace that requests pass. Kinds without filters are ignored. */
  readonly through: readonly { readonly kind: string; readonly name: string }[];
}

/** Returns the checks of each route of an object. An extension returns an empty list for kinds that it does not compile. */
export const routeChecks: Hook<(object: TypedObject) => readonly RouteChecks[]> = { name: 'route-checks' };

/** What a class or Gateway adds to all routes of an object. `through` has the keys of objects in any namespace. */
export const outerChecks: Hook<
  (read: Reader, object: TypedObject) => { restricts: boolean; through: readonly string[] } | null
> = {
  name: 'outer-checks',
};

export function checksOf(read: Pick<Reader, 'provided'>, object: TypedObject): readonly RouteChecks[] {
  return object.kind === 'HTTPServer'
    ? serverChecks(object.spec)
    : read.provided(routeChecks).flatMap((of) => of(object));
}

function serverChecks(spec: HttpServerSpec): RouteChecks[] {
  return spec.rules.flatMap((rule) =>
    rule.paths.map((path) => ({
      restricts: [spec, rule, path].some(({ ipFilter }) => ipFilter != null),
      through: [
        { kind: 'GlobalFilter', name: spec.globalFilter },
        { kind: 'Pipeline', name: path.backend },
      ],
    })),
  );
}

/** The schemas of the filters of a Pipeline, Filter or GlobalFilter that can refuse a request. */
export function guardsOf(read: Reader, object: Origin) {
  return filtersOf(read, object).flatMap(({ kind, spec }) => {
    const schema = filterSchemas.get(kind);
    return schema !== undefined && isGuard({ schema, spec }) ? [schema] : [];
  });
}

export function filtersOf(read: Reader, object: Origin) {
  const { kind, namespace, name } = object;
  const key = keyOf(object);
  if (kind === 'Filter') return [find(read, kind, namespace, name)?.object?.spec ?? []].flat();
  if ((kind !== 'Pipeline' && kind !== 'GlobalFilter') || read.get(objects, key) === null) return [];
  const units = kind === 'Pipeline' ? read.get(pipelineCell, key).units : read.get(globalFilterCell, key).pipelines;
  return units.flatMap(({ unit }) => (unit.kind === 'pipeline' ? unit.content.filters : []));
}
