// `sessionPersistence` of HTTPRoutes, with two backends of two Pods each.

import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { edgeGateway, edgeRoute } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { nginxIngress, type NginxWorld, seenBy, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

const rest = new AsyncDisposableStack();
const ports = new Map<string, number>();
let gateway: NginxWorld;

beforeAll(async () => {
  for (const pod of ['a1', 'a2', 'b1', 'b2']) ports.set(pod, rest.use(await startEchoUpstream(pod)).port);
  gateway = rest.use(await startNginxWorld([]));
});
afterAll(() => rest.disposeAsync());
afterEach(() => void vi.useRealTimers());

function serve(
  sessionPersistence: object,
  { weights = [1, 1], gone = '', more = new Array<Record<string, unknown>>() } = {},
): Promise<void> {
  const slices = [...ports]
    .filter(([pod]) => gone === '' || !pod.startsWith(gone))
    .map(([name, port]) => {
      const labels = { 'kubernetes.io/service-name': name.charAt(0) };
      return { ...service('', port)[1], metadata: { name, labels } };
    });
  const backendRefs = ['a', 'b'].map((name, at) => ({ name, port: 80, weight: weights[at] }));
  const loadBalance = { stickySession: { mode: 'DurationBased' } };
  const objects = [
    ...['a', 'b'].flatMap((name) => service(name, 1).slice(0, 1)),
    ...slices,
    edgeGateway(gateway.http),
    edgeRoute('shop', { backendRefs, sessionPersistence }),
    object('BackendPolicy', 'sticky', { targetRefs: [{ kind: 'Gateway', name: 'edge' }], loadBalance }),
    ...more,
  ];
  return gateway.world.write('routes.yaml', manifest(...objects));
}

/** Returns the Pod, and the header that continues the session. */
async function begin(...fields: string[]): Promise<{ pod: string; field: string; cookies: readonly string[] }> {
  const answer = await gateway.ask('one', '/', ...fields);
  const cookies = answer.headers.get('set-cookie') ?? [];
  const token = answer.headers.get('x-session')?.[0];
  const field = token === undefined ? `Cookie: other=1; ${cookies[0]?.split(';')[0]}` : `X-Session: ${token}`;
  return { pod: seenBy(answer).server, field, cookies };
}

async function podsOf(field: string, count = 12): Promise<string[]> {
  const pods = new Set<string>();
  for (let sent = 0; sent < count; sent++) pods.add((await begin(field)).pod);
  return [...pods].toSorted();
}

it.each([
  [{}, /^eg-session-\w{10}=[\w-]+; Path=\/; HttpOnly$/],
  [
    { sessionName: 's', absoluteTimeout: '1h', cookieConfig: { lifetimeType: 'Permanent' } },
    /^s=.*; Max-Age=3600; Path=\/;/,
  ],
  [
    { type: 'Cookie', absoluteTimeout: '1h', cookie: { name: 's', path: '/shop' } },
    /^s=[\w-]+; Path=\/shop; HttpOnly$/,
  ],
  [{ type: 'Header', sessionName: 'X-Session' }, /^$/],
  [{ type: 'Header', header: { name: 'x-session' }, absoluteTimeout: '1h' }, /^$/],
])('keeps a session on its backend and Pod with %j', async (settings, cookie) => {
  await serve(settings);
  expect(gateway.world.findings('HTTPRoute shop')).toEqual([]);
  const sessions = new Map<string, string>();
  while (sessions.size < ports.size) {
    const { pod, field, cookies } = await begin();
    expect(cookies.join('\n')).toMatch(cookie);
    sessions.set(pod, field);
  }
  for (const [pod, field] of sessions) {
    expect(await podsOf(field)).toEqual([pod]);
    expect((await begin(field)).cookies).toEqual([]);
  }
});

it('keeps sessions when weights change, and moves them when their Pod is gone', async () => {
  await serve({}, { weights: [1, 0] });
  const { pod, field } = await begin();
  await serve({}, { weights: [1, 1_000_000] });
  expect(await podsOf(field)).toEqual([pod]);
  await serve({}, { weights: [1, 1_000_000], gone: pod });
  await expect.poll(() => podsOf(field, 2)).toEqual([pod === 'a1' ? 'a2' : 'a1']);
});

it('keeps the sessions of a backend of weight 0 while it has Pods, and begins none there', async () => {
  await serve({}, { weights: [1, 0] });
  const { pod, field } = await begin();
  await serve({}, { weights: [0, 0] });
  expect([await podsOf(field), (await gateway.ask('one', '/')).status]).toEqual([[pod], 500]);
  await serve({}, { weights: [0, 1] });
  expect(await podsOf(field)).toEqual([pod]);
  expect((await podsOf('Cookie: other=1')).join()).not.toContain('a');
  await serve({}, { weights: [0, 1], gone: 'a' });
  const moved = await begin(field);
  expect(moved.pod).toMatch(/^b/);
  expect(await podsOf(moved.field)).toEqual([moved.pod]);
});

it('keeps the sessions of two rules that have the same session name', async () => {
  const sessionPersistence = { sessionName: 's' };
  const rule = { matches: [{ path: { value: '/b' } }], backendRefs: [{ name: 'b', port: 80 }], sessionPersistence };
  await serve(sessionPersistence, { weights: [1, 0], more: [edgeRoute('other', rule)] });
  const pods = new Set<string>();
  let cookie = 'other=1';
  for (const path of ['/', '/b', '/', '/b', '/', '/b']) {
    const response = await gateway.ask('one', path, `Cookie: ${cookie}`);
    cookie = response.headers.get('set-cookie')?.[0]?.split(';')[0] ?? cookie;
    pods.add(seenBy(response).server);
  }
  expect([...pods].map((pod) => pod.charAt(0))).toEqual(['a', 'b']);
});

it("does not give one client's token to others through the cache", async () => {
  const sessionPersistence = { type: 'Header', sessionName: 'X-Session' };
  const rule = {
    matches: [{ path: { value: '/cached' } }],
    filters: [
      { type: 'ExtensionRef', extensionRef: { group: 'easegress.megaease.com', kind: 'Filter', name: 'cache' } },
    ],
    backendRefs: [{ name: 'a', port: 80 }],
    sessionPersistence,
  };
  const cache = object('Filter', 'cache', { kind: 'Cache', memoryCache: { expiration: '1m' } });
  await serve({}, { more: [cache, edgeRoute('cached', rule)] });
  const first = (await gateway.ask('one', '/cached')).headers.get('x-session');
  const { headers } = await gateway.ask('one', '/cached');
  expect(headers.get('cache-status')?.[0]).toContain('hit');
  // The pool's other Pod has the next turn.
  expect(headers.get('x-session')).toHaveLength(1);
  expect(headers.get('x-session')).not.toEqual(first);
  expect((await gateway.ask('one', '/cached', `X-Session: ${first?.[0]}`)).headers.has('x-session')).toBe(false);
});

const to = (...names: string[]) => names.map((name) => ({ name, port: 80 }));
const under = (value: string) => [{ path: { value } }];

/** A browser with one jar of cookies. Returns the backend that served a path. */
function browser(jar = new Map<string, string>()) {
  return async (path: string, host = 'one'): Promise<string> => {
    const response = await gateway.ask(host, path, ...[...jar.values()].map((pair) => `Cookie: ${pair}`));
    for (const line of response.headers.get('set-cookie') ?? [])
      jar.set(line.split('=')[0] ?? '', line.split(';')[0] ?? '');
    return response.status === 200 ? seenBy(response).server : String(response.status);
  };
}

function routeWith(rules: object[]) {
  const route = edgeRoute('more');
  return { ...route, spec: { ...(route['spec'] as object), rules } };
}

it('does not move a session when another rule with the same name adds its own backend', async () => {
  const sessionPersistence = { sessionName: 's' };
  const more = [edgeRoute('help', { matches: under('/help'), backendRefs: to('a'), sessionPersistence })];
  await serve(sessionPersistence, { weights: [0, 1], more });
  const visit = browser();
  const pod = await visit('/');
  await serve(sessionPersistence, { weights: [1_000_000, 1], more });
  expect([(await visit('/help')).charAt(0), await visit('/')]).toEqual(['a', pod]);
});

it('keeps sessions when a rule is inserted, also those with a cookie of 0.5.0', async () => {
  const main = { matches: under('/main'), backendRefs: to('a', 'b'), sessionPersistence: {} };
  await serve({}, { more: [routeWith([main])] });
  const { headers } = await gateway.ask('one', '/main');
  const token = headers.get('set-cookie')?.[0]?.split(/[=;]/)[1];
  // The name that 0.5.0 gives to the first rule of this route.
  const visit = browser(new Map([['old', `eg-session-18eaf605f9=${token}`]]));
  const pods = new Set<string>();
  for (let sent = 0; sent < 6; sent++)
    pods.add(await browser(new Map([['old', `eg-session-18eaf605f9=${token}`]]))('/main'));
  pods.add(await visit('/main'));
  await serve({}, { more: [routeWith([{ matches: under('/first'), backendRefs: to('a') }, main])] });
  for (let sent = 0; sent < 6; sent++) pods.add(await visit('/main'));
  expect(pods.size).toBe(1);
});

it('moves the sessions of a backend without Pods once, although that backend has nearly all the weight', async () => {
  await serve({}, { weights: [1, 0] });
  const visit = browser();
  await visit('/');
  await serve({}, { weights: [1_000_000, 1], gone: 'a' });
  const pod = await visit('/');
  expect(pod).toMatch(/^b/);
  await serve({}, { weights: [1_000_000, 1] });
  expect(await visit('/')).toBe(pod);
});

it('starts a session on the version whose page comes from the cache, also for the canary of an Ingress', async () => {
  const extensionRef = { group: 'easegress.megaease.com', kind: 'Filter', name: 'cache' };
  const filters = [{ type: 'ExtensionRef', extensionRef }];
  const ingressTo = (name: string, annotations: Record<string, string>) =>
    ingress(name, { rules: [hostRule('site', { '/': name })] }, { annotations });
  const nginx = 'nginx.ingress.kubernetes.io';
  const cached = { 'easegress.ingress.kubernetes.io/filters': 'Filter/cache' };
  const more = [
    object('Filter', 'cache', { kind: 'Cache', memoryCache: { expiration: '1m' } }),
    edgeRoute('cached', { matches: under('/cached'), filters, backendRefs: to('a', 'b'), sessionPersistence: {} }),
    ingressTo('a', { ...cached, [`${nginx}/affinity`]: 'cookie' }),
    ingressTo('b', { [`${nginx}/canary`]: 'true', [`${nginx}/canary-weight`]: '50' }),
  ];
  await serve({}, { more });
  for (const host of ['one', 'site']) {
    const versions = new Set<string>();
    for (let visitor = 0; visitor < 16 || versions.size < 2; visitor++) {
      const visit = browser();
      const version = (await visit('/cached/page', host)).charAt(0);
      versions.add(version);
      expect((await visit(`/cached/api?${visitor}`, host)).charAt(0)).toBe(version);
    }
    expect([...versions].toSorted()).toEqual(['a', 'b']);
    expect((await gateway.ask(host, '/cached/page')).headers.get('cache-status')?.[0]).toContain('hit');
  }
});

it.each([
  ['a', 'b'],
  ['b', 'a'],
])('moves a session of an Ingress with a canary once, if its backend %s loses its Pods', async (from, other) => {
  const split = (weight: string) => [
    nginxIngress('stable', { affinity: 'cookie' }, { host: 'site', paths: { '/': 'a' } }),
    nginxIngress('canary', { canary: 'true', 'canary-weight': weight }, { host: 'site', paths: { '/': 'b' } }),
  ];
  await serve({}, { more: split(from === 'a' ? '0' : '100') });
  const visit = browser();
  expect((await visit('/', 'site')).charAt(0)).toBe(from);
  const more = split(from === 'a' ? '1' : '100');
  await serve({}, { more, gone: from });
  await expect.poll(() => visit('/', 'site')).toContain(other);
  await serve({}, { more });
  expect((await visit('/', 'site')).charAt(0)).toBe(other);
});

it('ends a session after absoluteTimeout, although the browser keeps the cookie', async () => {
  await serve({ absoluteTimeout: '1m' });
  const { field } = await begin();
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 62_000 });
  expect(await podsOf(field, 60)).toEqual([...ports.keys()]);
});

it('serves without sessions if the name cannot be used, and says so', async () => {
  await serve({ sessionName: 'a; Domain=other' });
  expect(gateway.world.findings('HTTPRoute shop')).toEqual(['SuspiciousValue spec.rules[0].sessionPersistence']);
  expect((await begin()).cookies).toEqual([expect.stringMatching(/^EG_SESSION=/)]);
});
