// Warns about references to objects that do not exist yet. They are legal, since objects may arrive in any order, but a
// typo looks the same. Each name costs one lookup. Secrets are skipped, because unreferenced ones are not known.

import { keyOf, type RawObject } from '#operator/resources/object.ts';

type Find = (key: string) => RawObject | undefined;

/** Limits on the names looked up and on those reported. */
const mostNames = 10_000;
const mostTold = 8;

interface Reference {
  readonly kind: string;
  readonly name: string;
  /** Field that holds the first such name. */
  readonly path: string;
  /** The consequence while the object is missing. */
  readonly result: string;
}

export function missingReferences(object: RawObject, find: Find): string[] {
  const { namespace } = object;
  const seen = new Set<string>();
  const told: string[] = [];
  for (const { kind, name, path, result } of references(object)) {
    const key = keyOf({ kind, namespace, name });
    if (seen.has(key)) continue;
    seen.add(key);
    if (seen.size > mostNames || told.length >= mostTold) break;
    if (find(key) !== undefined) continue;
    told.push(`${path}: ${kind} ${namespace}/${name.slice(0, 253)} does not exist yet; ${result} until it does`);
  }
  return told;
}

function references({ kind, spec }: RawObject): Iterable<Reference> {
  switch (kind) {
    case 'HTTPServer':
      return ofServer(spec);
    case 'Pipeline':
      return ofPipeline(spec);
    case 'GlobalFilter':
      return ['beforePipeline', 'afterPipeline'].flatMap((side) => [...ofPipeline(spec[side], `spec.${side}`)]);
    case 'MQTTProxy':
      return ofBroker(spec);
    case 'Ingress':
      return ofIngress(spec);
    case 'FunctionSpec':
      return named(field(spec['route'], 'pipelineRef'), 'name', {
        kind: 'Pipeline',
        path: 'spec.route.pipelineRef.name',
        result: 'the route answers 503',
      });
    default:
      return [];
  }
}

const closed = 'its paths answer 503';

function* ofServer(spec: unknown): Generator<Reference> {
  yield* named(spec, 'globalFilter', {
    kind: 'GlobalFilter',
    path: 'spec.globalFilter',
    result: 'all paths answer 503',
  });
  for (const [i, rule] of entries(spec, 'rules')) {
    for (const [j, path] of entries(rule, 'paths')) {
      const at = `spec.rules[${i}].paths[${j}].backend`;
      yield* named(path, 'backend', { kind: 'Pipeline', path: at, result: closed });
    }
  }
}

function* ofBroker(spec: unknown): Generator<Reference> {
  for (const [i, rule] of entries(spec, 'rules')) {
    const path = `spec.rules[${i}].pipeline`;
    yield* named(rule, 'pipeline', { kind: 'Pipeline', path, result: 'such packets are refused' });
  }
}

function* ofPipeline(spec: unknown, path = 'spec'): Generator<Reference> {
  for (const [i, filter] of entries(spec, 'filters')) {
    const at = `${path}.filters[${i}]`;
    const result = 'the pipeline answers 503';
    yield* named(field(filter, 'filterRef'), 'name', { kind: 'Filter', path: `${at}.filterRef.name`, result });
    yield* named(filter, 'function', { kind: 'FunctionSpec', path: `${at}.function`, result });
    for (const [j, pool] of entries(filter, 'pools')) {
      const registry = field(pool, 'serviceRegistry');
      if (typeof registry === 'string' && !registry.includes('/')) {
        const where = `${at}.pools[${j}].serviceRegistry`;
        yield* named(pool, 'serviceRegistry', { kind: 'ServiceRegistry', path: where, result: 'it adds no servers' });
      }
      const service = field(pool, 'service');
      // For a Service in another namespace, existence alone is not enough.
      if (typeof field(service, 'namespace') === 'string') continue;
      yield* named(service, 'name', { kind: 'Service', path: `${at}.pools[${j}].service.name`, result });
    }
  }
}

function* ofIngress(spec: unknown): Generator<Reference> {
  yield* ofBackend(field(spec, 'defaultBackend'), 'spec.defaultBackend');
  for (const [i, rule] of entries(spec, 'rules')) {
    for (const [j, path] of entries(field(rule, 'http'), 'paths')) {
      yield* ofBackend(field(path, 'backend'), `spec.rules[${i}].http.paths[${j}].backend`);
    }
  }
}

function ofBackend(backend: unknown, at: string): Iterable<Reference> {
  return named(field(backend, 'service'), 'name', { kind: 'Service', path: `${at}.service.name`, result: closed });
}

function* named(holder: unknown, key: string, about: Omit<Reference, 'name'>): Generator<Reference> {
  const name = field(holder, key);
  if (typeof name === 'string' && name !== '') yield { name, ...about };
}

function entries(holder: unknown, key: string): Iterable<[number, unknown]> {
  const list = field(holder, key);
  return Array.isArray(list) ? (list as unknown[]).entries() : [];
}

function field(holder: unknown, key: string): unknown {
  if (typeof holder !== 'object' || holder === null || !Object.hasOwn(holder, key)) return undefined;
  return (holder as Readonly<Record<string, unknown>>)[key];
}
