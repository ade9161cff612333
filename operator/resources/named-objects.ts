// The objects that an unvalidated spec names in its own namespace. The webhook warns about those that do not exist yet.

import { memberOf } from '#proxy/common/primitives/mapping.ts';

export interface NamedObject {
  readonly kind: string;
  readonly name: string;
  /** Field that holds the first such name. */
  readonly path: string;
  /** The consequence while the object is missing. */
  readonly result: string;
}

export function* namedByServer(spec: unknown): Generator<NamedObject> {
  yield* objectNamed(spec, 'globalFilter', {
    kind: 'GlobalFilter',
    path: 'spec.globalFilter',
    result: 'all paths answer 503',
  });
  for (const [i, rule] of itemsOf(spec, 'rules')) {
    for (const [j, path] of itemsOf(rule, 'paths')) {
      const at = `spec.rules[${i}].paths[${j}].backend`;
      yield* objectNamed(path, 'backend', { kind: 'Pipeline', path: at, result: 'its paths answer 503' });
    }
  }
}

export function* namedByPipeline(spec: unknown, path = 'spec'): Generator<NamedObject> {
  for (const [i, filter] of itemsOf(spec, 'filters')) {
    const at = `${path}.filters[${i}]`;
    const result = 'the pipeline answers 503';
    yield* objectNamed(memberOf(filter, 'filterRef'), 'name', { kind: 'Filter', path: `${at}.filterRef.name`, result });
    yield* objectNamed(filter, 'function', { kind: 'FunctionSpec', path: `${at}.function`, result });
    for (const [j, pool] of itemsOf(filter, 'pools')) {
      const registry = memberOf(pool, 'serviceRegistry');
      if (typeof registry === 'string' && !registry.includes('/')) {
        const where = `${at}.pools[${j}].serviceRegistry`;
        yield* objectNamed(pool, 'serviceRegistry', {
          kind: 'ServiceRegistry',
          path: where,
          result: 'it adds no servers',
        });
      }
      const service = memberOf(pool, 'service');
      // For a Service in another namespace, existence alone is not enough.
      if (typeof memberOf(service, 'namespace') === 'string') continue;
      yield* objectNamed(service, 'name', { kind: 'Service', path: `${at}.pools[${j}].service.name`, result });
    }
  }
}

export function namedByGlobalFilter(spec: unknown): Iterable<NamedObject> {
  return ['beforePipeline', 'afterPipeline'].flatMap((side) => [
    ...namedByPipeline(memberOf(spec, side), `spec.${side}`),
  ]);
}

export function* objectNamed(holder: unknown, key: string, about: Omit<NamedObject, 'name'>): Generator<NamedObject> {
  const name = memberOf(holder, key);
  if (typeof name === 'string' && name !== '') yield { name, ...about };
}

export function itemsOf(holder: unknown, key: string): Iterable<[number, unknown]> {
  const list = memberOf(holder, key);
  return Array.isArray(list) ? (list as unknown[]).entries() : [];
}
