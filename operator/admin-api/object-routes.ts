// The routes /objects and /status/objects, and /conditions, which Easegress does not have.

import { keyOf, type ObjectKey, type RawObject } from '#operator/resources/object.ts';
import { locationOf } from '#operator/sources/field-lines.ts';
import type { StatusTable } from '#operator/status/status.ts';
import { shownForm } from './forms.ts';
import { isTrue, named, save, selected, sentIn, type ObjectKit } from './objects.ts';
import { ApiError, route, type Answer, type Call, type Route } from './route.ts';

export interface ObjectRouteKit extends ObjectKit {
  readonly statuses: StatusTable;
  /** Stats in Easegress's format, under the keys that Easegress uses for a member's status. */
  readonly statusOf: (objects: readonly ObjectKey[]) => Promise<Readonly<Record<string, unknown>>>;
}

export function objectRoutes(kit: ObjectRouteKit): Route[] {
  const { folder, statuses, statusOf } = kit;
  const conditionsOf = (object: RawObject): unknown => {
    const { kind, namespace, name, location } = object;
    const { conditions = [], diagnostics = [] } = statuses.all.get(keyOf(object)) ?? {};
    const findings = diagnostics.map(({ severity, code, path, message }) => ({
      severity,
      code,
      path,
      message,
      location: locationOf(object, path),
    }));
    return { kind, namespace, name, location, conditions, findings };
  };
  return [
    route('GET', '/objects', (call) => list(call, kit)),
    route('POST', '/objects', (call) => create(call, kit)),
    route('DELETE', '/objects', async ({ query }) => {
      if (!isTrue(query['all'])) throw new ApiError(400, 'name an object, or add ?all=true to delete all of them');
      await folder.remove(selected(kit, query));
      return null;
    }),
    route('GET', '/objects/{name}', async (call) => ({ value: (await shown([named(kit, call)], kit))[0] })),
    route('PUT', '/objects/{name}', (call) => update(call, kit)),
    route('DELETE', '/objects/{name}', async (call) => {
      await folder.remove([named(kit, call)]);
      return null;
    }),
    route('GET', '/status/objects', async () => ({
      value: await statusOf(selected(kit, { 'all-namespaces': 'true' })),
    })),
    route('GET', '/status/objects/{name}', async (call) => ({ value: await statusOf([named(kit, call)]) })),
    route('GET', '/conditions', ({ query }) => ({ value: selected(kit, query).map(conditionsOf) })),
    route('GET', '/conditions/{name}', (call) => ({ value: conditionsOf(named(kit, call)) })),
  ];
}

async function shown(objects: readonly RawObject[], { folder, compiling }: ObjectKit): Promise<unknown[]> {
  const times = await folder.times(objects);
  return objects.map((object) =>
    shownForm(object, object.createdAt || (times.get(keyOf(object)) ?? ''), compiling.kinds),
  );
}

async function list({ query }: Call, kit: ObjectKit): Promise<Answer> {
  const objects = selected(kit, query);
  if (!isTrue(query['all-namespaces'])) return { value: await shown(objects, kit) };
  const byNamespace = new Map<string, unknown[]>([['default', []]]);
  for (const [namespace, some] of Map.groupBy(objects, (object) => object.namespace || 'default')) {
    byNamespace.set(namespace, await shown(some, kit));
  }
  return { value: Object.fromEntries(byNamespace) };
}

async function create(call: Call, kit: ObjectKit): Promise<Answer> {
  const sent = sentIn(call, kit.compiling.kinds);
  const { name } = sent.object;
  const known = kit.store.get(keyOf(sent.object)) ?? namesake(sent.object, call, kit);
  if (known !== undefined) {
    throw new ApiError(409, `conflict name: ${name}; ${known.location} has a ${known.kind} of that name`);
  }
  await save(sent, kit);
  return { created: name };
}

async function update(call: Call, kit: ObjectKit): Promise<Answer> {
  const sent = sentIn(call, kit.compiling.kinds);
  const { kind, name } = sent.object;
  if (name !== call.params['name']) {
    throw new ApiError(400, `the URL names ${call.params['name']}, and the object ${name}; use the same name in both`);
  }
  if (kit.store.get(keyOf(sent.object)) === undefined) {
    const other = namesake(sent.object, call, kit);
    throw other === undefined
      ? new ApiError(404, `not found: ${name}; create it with POST /apis/v2/objects`)
      : new ApiError(400, `different kinds: ${other.kind}, ${kind}; delete ${name} first, or choose another name`);
  }
  await save(sent, kit);
  return null;
}

/** Clients that do not send `?kind` find objects by name alone, so they must not create a second one with that name. */
function namesake({ namespace, name }: ObjectKey, { query }: Call, kit: ObjectKit): RawObject | undefined {
  return query['kind'] === undefined ? selected(kit, { namespace }).find((one) => one.name === name) : undefined;
}
