// `sessionPersistence` of HTTPRoutes, with two backends of two Pods each.

import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { edgeGateway, edgeRoute } from '#test/support/fixtures/attached.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { type NginxWorld, seenBy, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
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
  expect((await gateway.ask('one', '/cached')).headers.has('x-session')).toBe(true);
  const { headers } = await gateway.ask('one', '/cached');
  expect(headers.get('cache-status')?.[0]).toContain('hit');
  expect(headers.has('x-session')).toBe(false);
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
