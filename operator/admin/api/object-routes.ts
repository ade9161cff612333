// The routes /objects and /status/objects, and /conditions, which Easegress does not have.

import { keyOf, type ObjectKey, type RawObject } from '#operator/resources/object.ts';
import { boundedWarnings, warningOf } from '#operator/control/admission/warning-text.ts';
import { locationOf } from '#operator/control/sources/field-lines.ts';
import type { StatusTable } from '#operator/control/status/status.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { shownForm } from './forms.ts';
import { editable, isTrue, named, save, selected, readSubmittedObject, type ObjectDeps } from './objects.ts';
import { route, type Answer, type Call, type Route } from './route.ts';

export interface ObjectRouteDeps extends ObjectDeps {
  readonly statuses: StatusTable;
  /** Stats in Easegress's format, under the keys that Easegress uses for a member's status. */
  readonly statusOf: (objects: readonly ObjectKey[]) => Promise<Readonly<Record<string, unknown>>>;
}

export function objectRoutes(deps: ObjectRouteDeps): Route[] {
  const { folder, statuses, statusOf } = deps;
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
    route('GET', '/objects', (call) => list(call, deps)),
    route('POST', '/objects', (call) => create(call, deps)),
    route('DELETE', '/objects', async ({ query }) => {
      if (!isTrue(query['all'])) throw new Refusal(400, 'name an object, or add ?all=true to delete all of them');
      await folder.remove(editable(selected(deps, query)));
      return null;
    }),
    route('GET', '/objects/{name}', async (call) => ({ value: (await shown([named(deps, call)], deps))[0] })),
    route('PUT', '/objects/{name}', (call) => update(call, deps)),
    route('DELETE', '/objects/{name}', async (call) => {
      await folder.remove(editable([named(deps, call)]));
      return null;
    }),
    route('GET', '/status/objects', async () => ({
      value: await statusOf(selected(deps, { 'all-namespaces': 'true' })),
    })),
    route('GET', '/status/objects/{name}', async (call) => ({ value: await statusOf([named(deps, call)]) })),
    route('GET', '/conditions', ({ query }) => ({ value: selected(deps, query).map(conditionsOf) })),
    route('GET', '/conditions/{name}', (call) => ({ value: conditionsOf(named(deps, call)) })),
  ];
}

async function shown(objects: readonly RawObject[], { folder, compiling }: ObjectDeps): Promise<unknown[]> {
  const times = await folder.times(objects);
  return objects.map((object) =>
    shownForm(object, object.createdAt || (times.get(keyOf(object)) ?? ''), compiling.kinds),
  );
}

async function list({ query }: Call, deps: ObjectDeps): Promise<Answer> {
  const objects = selected(deps, query);
  if (!isTrue(query['all-namespaces'])) return { value: await shown(objects, deps) };
  const byNamespace = new Map<string, unknown[]>([['default', []]]);
  for (const [namespace, some] of Map.groupBy(objects, (object) => object.namespace || 'default')) {
    byNamespace.set(namespace, await shown(some, deps));
  }
  return { value: Object.fromEntries(byNamespace) };
}

async function create(call: Call, deps: ObjectRouteDeps): Promise<Answer> {
  const submitted = readSubmittedObject(call, deps.compiling.kinds);
  const { kind, namespace, name } = submitted.object;
  const known = deps.store.get(keyOf(submitted.object)) ?? namesake(submitted.object, call, deps);
  if (known !== undefined) {
    throw new Refusal(409, `conflict name: ${name}; ${known.location} has a ${known.kind} of that name`);
  }
  await save(submitted, deps);
  const query = { kind, ...(namespace !== '' && { namespace }) };
  return { created: name, query, warnings: warningsOf(submitted.object, deps) };
}

async function update(call: Call, deps: ObjectRouteDeps): Promise<Answer> {
  const submitted = readSubmittedObject(call, deps.compiling.kinds);
  const { kind, name } = submitted.object;
  if (name !== call.params['name']) {
    throw new Refusal(400, `the URL names ${call.params['name']}, and the object ${name}; use the same name in both`);
  }
  if (deps.store.get(keyOf(submitted.object)) === undefined) {
    const other = namesake(submitted.object, call, deps);
    throw other === undefined
      ? new Refusal(404, `not found: ${name}; create it with POST /apis/v2/objects`)
      : new Refusal(400, `different kinds: ${other.kind}, ${kind}; delete ${name} first, or choose another name`);
  }
  await save(submitted, deps);
  return { warnings: warningsOf(submitted.object, deps) };
}

/** The findings about a stored object, as kubectl would print them. They include errors that did not refuse the object. */
function warningsOf(object: ObjectKey, { statuses }: ObjectRouteDeps): string[] {
  const { diagnostics = [] } = statuses.all.get(keyOf(object)) ?? {};
  return boundedWarnings(diagnostics.filter(({ severity }) => severity !== 'info').map((one) => warningOf(one)));
}

/** Clients that do not send `?kind` find objects by name alone, so they must not create a second one with that name. */
function namesake({ namespace, name }: ObjectKey, { query }: Call, deps: ObjectDeps): RawObject | undefined {
  return query['kind'] === undefined ? selected(deps, { namespace }).find((one) => one.name === name) : undefined;
}
