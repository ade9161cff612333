// Random edits in three namespaces, with slow, refused and changing Secrets, and slow and broken policies. They pass through
// the snapshots, the compiler and the decisions of a proxy. A second compiler gets each state of the cluster at once, and
// shows how that state would treat a request.
//
// `SEQUENCES=8000 npx vitest run operator/control/sources/snapshots/snapshots.property.test.ts` tries more sequences.

import { expect, it } from 'vitest';
import type { CompileChange } from '#operator/compile/compile.ts';
import { keyOf, noMetadata, type RawObject } from '#operator/resources/object.ts';
import { compiledRegoKey } from '#operator/resources/pipeline/rego.ts';
import { pipelinesOf } from '#proxy/common/contract/units/route-plan.ts';
import type { AnyUnit, PipelineContent } from '#proxy/common/contract/units/units.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { compiledMark, SlowCluster } from '#test/support/harness/slow-cluster.ts';
import { hasRegoSource, UnitOperator, UnitProxy } from '#test/support/harness/unit-gateway.ts';
import { fc } from '#test/support/property.ts';
import { maxDelayMs, maxWaitMs } from './snapshots.ts';

const sequences = Number(process.env['SEQUENCES'] ?? 25);

const tenants = ['a', 'b'];
const paths = ['/', '/admin'];
const users = ['staff', 'contractor'];
const ofFilters = ['password', 'other password', 'policy', 'policy of ConfigMap', 'broken'];
const ofRoutes = [...paths, 'password', 'office only', 'guard'];
const ofNamespace = {
  'Secret/users': [...users, 'label'],
  'Secret/others': [...users, 'label'],
  'ConfigMap/rego': ['no contractor', 'no outsider', 'broken', 'label'],
};
const ofTenant = { ...ofNamespace, 'Ingress/site': ofRoutes, 'Ingress/admin': ofRoutes, 'Pipeline/guard': ofFilters };
const inNamespace = (namespace: string, objects: Record<string, string[]>) =>
  Object.entries(objects).map(([key, features]) => [key.replace('/', `/${namespace}/`), features] as const);

/** The features that each object can have, by its key. */
const featuresByKey = [
  ...tenants.flatMap((tenant) => inNamespace(tenant, ofTenant)),
  ...inNamespace('default', { ...ofNamespace, 'GlobalFilter/login': ofFilters, 'GlobalFilter/sso': ofFilters }),
];
const initial = [...tenants, 'default'].flatMap((namespace) =>
  inNamespace(namespace, {
    'Secret/users': users,
    'Secret/others': ['staff'],
    'ConfigMap/rego': ['no contractor'],
    ...(namespace !== 'default' && {
      'Pipeline/guard': ['password'],
      'Ingress/site': ['/', 'office only', 'guard'],
      'Ingress/admin': ['/admin', 'password', 'guard'],
    }),
  }),
);

function objectOf(key: string, features: readonly string[]): RawObject {
  const [kind = '', namespace = '', name = ''] = key.split('/');
  const has = (feature: string) => features.includes(feature);
  const made = (spec: Record<string, unknown>, annotations = {}) =>
    rawObject(kind, name, spec, { namespace, annotations, labels: has('label') ? { release: '2' } : {} });
  const lines = ['nobody', ...users.filter(has)].map((user) => `${user}:{PLAIN}word`);
  if (kind === 'Secret') return made({ stringData: { auth: lines.join('\n') } });
  if (kind === 'ConfigMap')
    return made({
      data: {
        rego: `policy ${features
          .filter((one) => one !== 'label')
          .toSorted()
          .join()}`,
      },
    });
  if (kind === 'Ingress') {
    const backend = { service: { name: 'web', port: { number: 80 } } };
    const http = { paths: paths.filter(has).map((path) => ({ path, pathType: 'Prefix', backend })) };
    const nginx = 'nginx.ingress.kubernetes.io';
    return made(
      { ingressClassName: 'easegress', rules: [{ host: `${namespace}.test`, http }] },
      {
        ...(has('password') && { [`${nginx}/auth-type`]: 'basic', [`${nginx}/auth-secret`]: 'users' }),
        ...(has('office only') && { [`${nginx}/allowlist-source-range`]: '192.0.2.0/24' }),
        ...(has('guard') && { 'easegress.ingress.kubernetes.io/filters': 'Pipeline/guard' }),
      },
    );
  }
  const login = (secret: string) => ({
    kind: 'Validator',
    basicAuth: { users: { valueFrom: { secretKeyRef: { name: secret, key: 'auth' } } } },
  });
  const filters = [
    { kind: 'ResponseAdaptor', finalHeader: { set: { 'X-Beta': '1' } } },
    has('password') && login('users'),
    has('other password') && login('others'),
    has('policy') && { kind: 'OPAFilter', policy: `policy of ${key}: no outsider${has('broken') ? ', broken' : ''}` },
    has('policy of ConfigMap') && {
      kind: 'OPAFilter',
      policy: { valueFrom: { configMapKeyRef: { name: 'rego', key: 'rego' } } },
    },
  ].flatMap((filter, index) => (filter ? { name: `f${index}`, ...filter } : []));
  if (kind === 'Pipeline') return made({ filters });
  const targetRefs = [{ group: 'networking.k8s.io', kind: 'IngressClass', name: 'easegress' }];
  return made({ targetRefs, beforePipeline: { filters } });
}

const services = tenants.map((namespace) => rawObject('Service', 'web', { ports: [{ port: 80 }] }, { namespace }));

// ── what requests get ───────────────────────────────────────────────────────────────────────────────────────────

const clients = ['stranger', ...users].flatMap((user) => [true, false].map((isInside) => ({ user, isInside })));
type Client = (typeof clients)[number];

function refusalOf({ kind, spec, values = {} }: PipelineContent['filters'][number], { user, isInside }: Client) {
  const text = JSON.stringify(spec) + Object.values(values).map(atob).join();
  if (kind === 'Validator') return text.includes(`${user}:`) ? null : 401;
  return (!isInside && /192\.0\.2\.0|no outsider/.test(text)) || text.includes(`no ${user}`) ? 403 : null;
}

interface Treatment {
  /** The status for each of `clients`. */
  readonly statuses: readonly number[];
  /** The host and path of the route that has matched. */
  readonly route: string;
  readonly pipelines: readonly string[];
}

/** For each host and path. */
function treatments(units: ReadonlyMap<string, AnyUnit>): Treatment[] {
  const contentOf = <K extends AnyUnit['kind']>(_: K, name: string) =>
    units.get(name)?.content as Extract<AnyUnit, { kind: K }>['content'] | undefined;
  return tenants.flatMap((tenant) => {
    const rules = contentOf('owner', `owner/Ingress/http/${tenant}.test`)?.rules ?? [];
    const all = rules.flatMap((rule) => contentOf('rule', rule)?.paths ?? []);
    return paths.map((asked) => {
      const path =
        all.find(({ pathPrefix }) => pathPrefix === asked) ?? all.find(({ pathPrefix }) => pathPrefix.length < 2);
      const pipelines = path === undefined ? [] : pipelinesOf({ path });
      const statusOf = (client: Client): number => {
        if (path === undefined) return 404;
        if (path.pipeline === null || !pipelines.every((name) => units.has(name))) return 503;
        const filters = pipelines.flatMap((name) => contentOf('pipeline', name)?.filters ?? []);
        return filters.map((filter) => refusalOf(filter, client)).find(Boolean) ?? 200;
      };
      return { statuses: clients.map(statusOf), route: `${tenant}${path?.pathPrefix ?? ''}`, pipelines };
    });
  });
}

// ── the states of the cluster ───────────────────────────────────────────────────────────────────────────────────

interface State {
  readonly objects: ReadonlyMap<string, RawObject>;
  readonly treatments: readonly Treatment[];
  /** When the next state has replaced it. */
  until: number;
}

/** Compiles each state with all of its inputs. */
class History {
  readonly states: State[] = [];
  private readonly operator = new UnitOperator();

  add(objects: ReadonlyMap<string, RawObject>, changed: readonly string[], now: number): void {
    const changes = changed.flatMap((key): CompileChange[] => {
      const object = objects.get(key);
      return object === undefined
        ? [{ type: 'delete', key }]
        : [object, ...policiesIn(object)].map((each) => ({ type: 'upsert', object: each }));
    });
    const built = this.operator
      .update(changes)
      .units()
      .filter((unit) => !hasRegoSource(unit));
    const running = new Map(built.map((unit) => [unit.name, unit as AnyUnit]));
    for (const state of this.states.slice(-1)) state.until = now;
    this.states.push({ objects: new Map(objects), treatments: treatments(running), until: Infinity });
  }
}

function policiesIn({ spec }: RawObject): RawObject[] {
  const sources = JSON.stringify(spec).match(/(?<=")policy [^"]*/g) ?? [];
  return sources
    .filter((source) => !source.includes('broken'))
    .map((source) => ({
      ...compiledRegoKey(btoa(source)),
      ...noMetadata,
      spec: { data: btoa(compiledMark + source) },
    }));
}

/** The store has only the Secrets and ConfigMaps that are referred to, and marks those whose content is missing. */
function isStored({ objects }: State, stored: readonly RawObject[]): boolean {
  const isInput = ({ kind }: RawObject) => kind === 'Secret' || kind === 'ConfigMap';
  const isSame = (object: RawObject): boolean => {
    const reported = objects.get(keyOf(object));
    if (!isInput(object)) return object.spec === reported?.spec;
    return object.outdated
      ? reported !== undefined && reported.version !== object.version
      : object.version === reported?.version;
  };
  const count = (all: readonly RawObject[]) => all.filter((object) => !isInput(object)).length;
  return stored.every(isSame) && count(stored) === count([...objects.values()]);
}

// ── the test ────────────────────────────────────────────────────────────────────────────────────────────────────

const steps = fc.array(
  fc.constantFrom(...featuresByKey).chain(([key, features]) =>
    fc.record({
      key: fc.constant(key),
      /** An empty list deletes the object. */
      toggled: fc.subarray([...features], { maxLength: 3 }),
      pauseMs: fc.constantFrom(0, 0, 100, 500, 1_000, 2_900, 4_000),
      /** The speeds of the API server and of `opa` from this step on. */
      readMs: fc.constantFrom<(number | 'refused')[]>(0, 300, 1_500, 5_000, 'refused', 'refused'),
      buildMs: fc.constantFrom(0, 300, 2_000, 8_000),
    }),
  ),
  { minLength: 15, maxLength: 30 },
);
type Step = typeof steps extends fc.Arbitrary<(infer T)[]> ? T : never;

/** Returns what has happened at least once. With `isPrompt`, every input arrives within the wait of its snapshot. */
async function play(sequence: readonly Step[], isPrompt: boolean): Promise<Set<string>> {
  const features = new Map<string, readonly string[]>(initial);
  await using cluster = await SlowCluster.start(...services, ...initial.map(([key, its]) => objectOf(key, its)));
  const { store, clock } = cluster;
  const [history, operator, proxy] = [new History(), new UnitOperator(), new UnitProxy()];
  const [seen, faults] = [new Set<string>(), [] as string[]];
  let served: readonly Treatment[] = [];
  let position = 0;

  const check = (): void => {
    const stored = store.list().filter(({ kind }) => kind !== 'File');
    const reached = history.states.findLastIndex((state) => isStored(state, stored));
    const earliest = history.states.findIndex((state, index) => index >= position && isStored(state, stored));
    if (earliest === -1) faults.push('the store has a state that was never reported, or has gone back');
    position = Math.max(position, earliest);
    const storedUntil = history.states[reached]?.until ?? Infinity;
    if (storedUntil < clock.now() - maxDelayMs) faults.push('the store is more than 20 s behind');
    const oldest = Math.min(storedUntil, clock.now() - 2 * maxWaitMs);

    const isOutdatedIn = (pipeline: string): boolean =>
      stored.some(({ outdated, namespace }) => outdated && pipeline.includes(`/${namespace}/`));
    const before = served;
    const changes = store.takeChanges();
    if (changes.length > 0) served = treatments(proxy.follow(operator.update(changes).units()).running);
    for (const [index, { statuses, route, pipelines }] of served.entries()) {
      const isLike = (other?: Treatment) =>
        statuses.every((status, at) => status === 503 || status === other?.statuses[at]);
      if (history.states.some((state) => state.until >= oldest && isLike(state.treatments[index]))) continue;
      const isFormer = pipelines.some((name) => proxy.isKept(name) || isOutdatedIn(name));
      if (isFormer && before.some((other) => other.route === route && isLike(other)))
        seen.add('an unchanged route is kept');
      else faults.push(`${route} responds with ${statuses.join()}, unlike any reported state`);
    }
    for (const { diagnostics } of proxy.former.rejections) seen.add(diagnostics[0]?.code ?? '');
    const isLate = ({ unread, outdated, spec }: RawObject) =>
      unread ?? outdated ?? String(spec['fault']).includes('still');
    if (store.list().some(isLate)) seen.add('an input is late');
  };
  history.add(cluster.objects, [...cluster.objects.keys()], clock.now());
  check();
  cluster.onBatch = check;

  for (const { key, toggled, pauseMs, readMs, buildMs } of sequence) {
    cluster.readMs = () => (isPrompt && (readMs === 'refused' || readMs > 300) ? 100 : readMs);
    cluster.buildMs = () => (isPrompt ? Math.min(buildMs, 300) : buildMs);
    const had = features.get(key) ?? [];
    const has =
      toggled.length === 0 ? [] : [...had, ...toggled].filter((one) => had.includes(one) !== toggled.includes(one));
    features.set(key, has);
    const object = toggled.length === 0 ? null : cluster.write(objectOf(key, has));
    if (object === null) cluster.objects.delete(key);
    history.add(cluster.objects, [key], clock.now());
    if (object === null) cluster.remove(key);
    else cluster.report(object);
    await cluster.pass(pauseMs);
    if (pauseMs > 0) check();
  }

  cluster.readMs = cluster.buildMs = () => 0;
  await cluster.pass(maxDelayMs + 6_000);
  expect(faults).toEqual([]);
  expect(isPrompt && seen.has('an input is late')).toBe(false);
  const newest = history.states.at(-1);
  expect(store.list().filter(({ unread, outdated, unreadInputs }) => unread ?? outdated ?? unreadInputs)).toEqual([]);
  expect(
    newest &&
      isStored(
        newest,
        store.list().filter(({ kind }) => kind !== 'File'),
      ),
  ).toBe(true);
  // A route whose policy has an error responds with 503 in the newest state, but may have kept a former build.
  const isSound = (_: unknown, index: number) => newest?.treatments[index]?.statuses.includes(503) === false;
  expect(served.filter(isSound)).toEqual(newest?.treatments.filter(isSound));
  return seen;
}

it('treats each request as a reported state would, or responds with 503', { timeout: sequences * 2_000 }, async () => {
  const seen = new Set<string>();
  await fc.assert(
    fc.asyncProperty(steps, fc.constantFrom(false, false, false, true), async (sequence, isPrompt) => {
      for (const event of await play(sequence, isPrompt)) seen.add(event);
    }),
    { numRuns: sequences },
  );
  expect([...seen].toSorted()).toEqual([
    'InputUnread',
    'PipelineOutdated',
    'an input is late',
    'an unchanged route is kept',
  ]);
});
