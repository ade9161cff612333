// Eight outages from public reports, rebuilt with real requests through two proxies. Each verdict must name the object that
// was changed. The history runs on a fake clock, on which a second passes after every 50 requests.

import { once } from 'node:events';
import { Agent, createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterAll, describe, expect, it } from 'vitest';
import { allRights, type Rights } from '#operator/admin/console/access/viewer.ts';
import type { ChangeListing, ChangeRow } from '#operator/admin/console/api.ts';
import { Views } from '#operator/admin/console/views/views.ts';
import { changesCommand } from '#operator/commands/changes/changes.ts';
import { topCommand } from '#operator/commands/top/top.ts';
import { attaching, globalFilter, ourClass } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { loadRouter } from '#test/support/harness/router.ts';
import { portStep, reservePort, listen } from '#test/support/ports.ts';

type Fields = Readonly<Record<string, unknown>>;

const parts = new AsyncDisposableStack();
afterAll(() => parts.disposeAsync());
const agent = parts.adopt(new Agent({ keepAlive: true }), (one) => one.destroy());

async function origin(status: number): Promise<number> {
  const listening = createServer((_, response) => response.writeHead(status).end());
  await listen(listening);
  parts.defer(() => listening.close().closeAllConnections());
  return (listening.address() as AddressInfo).port;
}

/** Sends a head for /events, and nothing for other paths. */
const stalled = createServer(({ url }, response) => url === '/events' && response.flushHeaders()).listen(
  0,
  '127.0.0.1',
);
await once(stalled, 'listening');
parts.defer(() => stalled.close().closeAllConnections());

const origins = {
  stalled: (stalled.address() as AddressInfo).port,
  broken: await origin(500),
  app: await origin(200),
  assets: await origin(404),
  admin: await origin(403),
};
const [http, https, own] = [await reservePort(2), await reservePort(2), await reservePort(2)];
const clock = new FakeClock();
const world = parts.use(
  await startWorld({
    manifests: {},
    proxies: 2,
    graceMs: 0,
    historyClock: clock,
    flags: { 'access-log': 'off' },
    operatorFlags: { 'ingress-ports': `${http},${https}`, console: '127.0.0.1:0', 'nginx-class': 'nginx' },
  }),
);
const debug = ['--debug', `127.0.0.1:${world.debugPorts[0]}`];

/** A namespace with a Service for each origin, whose host is `NAME.example`. */
function tenant(namespace: string, port = http) {
  const host = `${namespace}.example`;
  const services = Object.entries(origins).flatMap(([name, at]) => service(name, at));
  const status = (index: number) =>
    new Promise<void>((resolve, reject) => {
      const options = { agent, port: port + (index % 2) * portStep, path: '/api/items', headers: { host } };
      request({ ...options, host: '127.0.0.1' }, (response) => response.resume().on('end', resolve))
        .on('error', reject)
        .end();
    });
  const send = async (count: number): Promise<void> => {
    await Promise.all(Array.from({ length: count }, (_, index) => status(index)));
  };
  const placed = (one: Fields): Fields => ({ ...one, metadata: { ...(one['metadata'] as Fields), namespace } });
  const write = (...objects: Fields[]) =>
    world.write(`${namespace}.yaml`, manifest(...[...objects, ...services].map(placed)));
  const latest = () => world.control.history.list().find((change) => change.namespace === namespace);
  return {
    host,
    write,
    send,
    site: (paths: Record<string, string> = { '/': 'app' }, meta = {}) =>
      ingress('web', { rules: [hostRule(host, paths)] }, meta),
    /** Serves the objects long enough for the next edit to be a change of its own. */
    start: async (...objects: Fields[]): Promise<void> => {
      await write(...objects);
      await send(50);
      await pass(6_000);
    },
    /** Sends 50 requests a second until there is a verdict, which must take at most five seconds. */
    verdict: async (): Promise<ChangeRow> => {
      for (let second = 0; second < 5 && latest()?.verdict === 'watching'; second++) {
        await send(50);
        await pass(1_000);
      }
      return (await rowsOf(namespace))[0] as ChangeRow;
    },
  };
}

/** Advances the history's clock, and waits for the round of questions that becomes due. */
async function pass(ms: number): Promise<void> {
  clock.advance(ms);
  const isBusy = () => world.control.history.list().some((one) => one.verdict === 'watching' || one.isProblem);
  while (clock.pending === 0 && isBusy()) await nextTurn();
}

async function rowsOf(namespace: string, rights: Rights = allRights): Promise<readonly ChangeRow[]> {
  using views = new Views({ control: world.control, loadRouter, portOffset: 0, now: Date.now }, 'files');
  const call = { method: 'GET', path: '/api/changes', query: new URLSearchParams({ namespace }), body: null } as const;
  const response = await views.answer(call, { name: 'someone', rights: () => Promise.resolve(rights) });
  return (JSON.parse(response) as ChangeListing).rows;
}

/** The row of a bad verdict. `N` in the text stands for a number. */
function bad(text: string, isProtective: boolean): Partial<ChangeRow> {
  const pattern = text.replace(/[.()*]/g, '\\$&').replaceAll(/\bN\b/g, '[\\d.]+');
  return {
    verdict: 'bad',
    isProblem: true,
    isProtective,
    text: expect.stringMatching(new RegExp(`^${pattern}$`)) as string,
  };
}

describe('the verdict names the object', () => {
  it('1. for wrong hosts in an Ingress', async () => {
    const { start, write, site, verdict } = tenant('one');
    await start(site());
    await write(ingress('web', { rules: [hostRule('one.exmaple', { '/': 'app' })] }));
    expect(await verdict()).toMatchObject({
      ...bad('Since Ingress one/web changed N s ago, 100 % of one.example match no route; before, 0 %.', true),
      objects: [{ kind: 'Ingress', name: 'web', action: 'changed', fields: ['spec.rules[0].host'] }],
      hosts: ['one.example', 'one.exmaple'],
    });
  });

  it('2. for a faulty Ingress', async () => {
    const { start, write, site, verdict } = tenant('two');
    await start(site());
    await write(site({ '/': 'ap' }));
    const text =
      'Since Ingress two/web changed N s ago, 100 % of two.example get status 503 (RouteUnavailable); before, 0 %.';
    expect(await verdict()).toMatchObject(bad(text, false));
  });

  it('3. for a removed Ingress', async () => {
    const { start, write, site, verdict } = tenant('three');
    await start(site());
    await write();
    const text = 'Since Ingress three/web was deleted N s ago, 100 % of three.example match no route; before, 0 %.';
    expect(await verdict()).toMatchObject(bad(text, true));
  });

  it('4. for a new Ingress that takes precedence over a wildcard', async () => {
    const { start, write, host, verdict } = tenant('four.sites');
    const all = ingress('all', { rules: [hostRule('*.sites.example', { '/': 'app' })] });
    await start(all);
    await write(all, ingress('assets', { rules: [hostRule(host, { '/': 'assets' })] }));
    const text = `Since Ingress four.sites/assets was created N s ago, 100 % of ${host} get status 404 from the backend; before, 0 %.`;
    expect(await verdict()).toMatchObject(bad(text, false));
  });

  it('5. for a wrong backend, although the same apply changes another Ingress', async () => {
    const { start, write, site, verdict } = tenant('five');
    const blog = (to: string) => ingress('blog', { rules: [hostRule('blog.example', { '/': to })] });
    await start(site(), blog('assets'));
    await write(site(), blog('app'));
    await pass(2_000);
    await write(site({ '/': 'admin' }), blog('app'));
    const text =
      'Since Ingress five/web changed N s ago, 100 % of five.example get status 403 from the backend; before, 0 %.';
    expect(await verdict()).toMatchObject({ ...bad(text, false), objects: [{ name: 'blog' }, { name: 'web' }] });
  });

  it('6. for a path that is removed from an HTTPServer without hosts', async () => {
    const { start, write, verdict } = tenant('six', own);
    const app = proxying('app', origins.app);
    await start(server('web', own, [route('/api', 'app'), route('/shop', 'app')]), app);
    await write(server('web', own, [route('/shop', 'app')]), app);
    const text = `Since HTTPServer six/web changed N s ago, 100 % of the requests to port ${own} match no route; before, 0 %.`;
    expect(await verdict()).toMatchObject(bad(text, true));
  });

  it('7. for the limit of an attached Pipeline', async () => {
    const { start, write, site, verdict } = tenant('seven');
    const guard = (limitForPeriod: number) => {
      const policies = [{ name: 'all', limitForPeriod, limitRefreshPeriod: '1h', timeoutDuration: '0s' }];
      const urls = [{ url: { prefix: '/' }, policyRef: 'all' }];
      return pipeline('guard', [{ name: 'limit', kind: 'RateLimiter', policies, urls }]);
    };
    const guarded = site(undefined, attaching('Pipeline/guard'));
    await start(guarded, guard(100_000));
    await write(guarded, guard(3));
    const text =
      'Since Pipeline seven/guard changed N s ago, its filter `limit` refuses N % of seven.example; before, 0 %.';
    expect(await verdict()).toMatchObject({
      ...bad(text, true),
      objects: [{ fields: ['spec.filters[0].policies[0].limitForPeriod'] }],
    });
  });

  it('8. for a filter on the whole class, whose change its tenants do not see', async () => {
    const { start, site, verdict, send } = tenant('eight');
    await start(site());
    await world.write('firewall.yaml', manifest(globalFilter('block', [ourClass])));
    for (let second = 0; second < 3; second++) await send(50).then(() => pass(1_000));
    const text =
      'Since GlobalFilter default/block was created N s ago, its filter `block` refuses 100 % of eight.example; before, 0 %.';
    expect(await rowsOf('default')).toMatchObject([bad(text, true)]);
    expect(await verdict()).toMatchObject({ verdict: 'unknown' });
    const ofTenant = { ...allRights, object: ({ namespace }: { namespace: string }) => namespace === 'eight' };
    expect((await rowsOf('', ofTenant)).map(({ namespace }) => namespace)).toEqual(['eight']);
    await world.remove('firewall.yaml');
  });
});

it('names the missing Service of an Ingress of the class nginx, and none of its generated filters', async () => {
  const { start, write, host, verdict } = tenant('nginx');
  const site = (to: string) => nginxIngress('web', {}, { host, paths: { '/': to } });
  await start(site('app'));
  await write(site('ap'));
  expect((await verdict()).text).toContain('100 % of nginx.example get status 503 from the gateway;');
  const { out } = await runCommand(topCommand, ['-n', 'nginx', ...debug]);
  expect(out).toMatch(/cause: .*the route has no usable backend: .*Service nginx\/ap does not exist/);
});

describe('a bad verdict', () => {
  const { start, write, site, verdict, send } = tenant('shop');
  const sentence = 'Since Ingress shop/web changed';
  const gauge = 'easegress_operator_bad_change{object_namespace="shop",kind="Ingress",name="web"} 1';
  const metrics = async () => (await fetch(`http://127.0.0.1:${world.operatorAdminPort}/metrics`)).text();
  const top = async () => (await runCommand(topCommand, ['-n', 'shop', ...debug])).out;

  it('is printed, and shows in top, the metrics and `changes`', async () => {
    await start(site());
    await write(site({ '/': 'assets' }));
    await verdict();
    expect(world.printed).toContainEqual(expect.stringContaining(sentence));
    expect(await metrics()).toContain(gauge);
    expect(await top()).toContain(`CHANGE     ${sentence}`);
    expect(await top()).not.toMatch(/No route fails|Ingress one/);
    const { code, out } = await runCommand(changesCommand, ['-n', 'shop', ...debug]);
    expect(code).toBe(0);
    expect(out).toMatch(
      /^BAD .*\n +Ingress shop\/web changed: spec.rules\[0].http.paths\[0].backend.service.name\n +hosts: shop.example\n/,
    );
  });

  it('stops being a problem after the rollback, which is judged good after a minute', async () => {
    await write(site());
    for (let second = 0; second < 4; second++) await send(50).then(() => pass(1_000));
    expect(await metrics()).not.toContain(gauge);
    expect(await top()).not.toContain('CHANGE');
    await pass(60_000);
    expect((await rowsOf('shop')).slice(0, 2)).toMatchObject([
      {
        verdict: 'good',
        text: expect.stringMatching(/^Errors did not rise: 0 % of shop.example got errors, in 1\d\d requests/),
      },
      {
        verdict: 'bad',
        isProblem: false,
        text: expect.stringMatching(/^After Ingress shop\/web changed, .* The errors have stopped\.$/),
      },
    ]);
  });

  it('says when endpoints changed at the same time', async () => {
    const [app, slice] = service('moved', origins.app) as [Fields, Fields];
    const policy = (timeout: string) =>
      object('BackendPolicy', 'patience', { targetRefs: [{ kind: 'Service', name: 'moved' }], timeout });
    const pods = tenant('pods');
    const moved = pods.site({ '/': 'moved' });
    await pods.start(moved, app, slice, policy('10s'));
    await pods.write(moved, app, { ...slice, endpoints: [] }, policy('20s'));
    const { text, isProtective } = await pods.verdict();
    expect(text).toMatch(/^Since BackendPolicy pods\/patience changed .*\(NoEndpoint\)/);
    expect(text).toContain('The endpoints of Service pods/moved changed at the same time');
    expect(isProtective).toBe(false);
  });
});

it('a change with too few requests is not called good', async () => {
  const { start, write, site, send } = tenant('quiet');
  await start(site());
  await write(site({ '/': 'app', '/docs': 'app' }));
  await pass(1_000);
  await send(3);
  await pass(60_000);
  expect((await rowsOf('quiet'))[0]).toMatchObject({
    verdict: 'unknown',
    text: expect.stringContaining('too few requests'),
  });
});

it.each([
  ['events', { verdict: 'good' }],
  ['hang', { verdict: 'unknown', text: expect.stringContaining('100 % of hang.example got no response') }],
])('open requests for /%s are counted', async (name, expected) => {
  const { start, write, site, host } = tenant(name);
  await start(site({ '/': 'app', [`/${name}`]: 'app' }));
  await write(site({ '/': 'app', [`/${name}`]: 'stalled' }));
  await pass(1_000);
  using open = new DisposableStack();
  for (let count = 0; count < 20; count++) {
    const sent = request({ host: '127.0.0.1', port: http, path: `/${name}`, headers: { host }, agent: false }).end();
    open.defer(() => sent.on('error', () => {}).destroy());
    await Promise.all([once(stalled, 'request'), name === 'events' && once(sent, 'response')]);
  }
  for (let second = 0; second < 60; second++) await pass(1_000);
  expect((await rowsOf(name))[0]).toMatchObject(expected);
});

it('blames a change whose failed calls a stale cache hides', async () => {
  let status = 200;
  const headers = { 'Cache-Control': 'max-age=1, stale-if-error=600', Age: 5 };
  const aging = createServer((_, response) => response.writeHead(status, headers).end());
  await listen(aging);
  parts.defer(() => aging.close().closeAllConnections());
  const { start, write, verdict, site } = tenant('stale');
  const [app, slice] = service('aging', (aging.address() as AddressInfo).port) as [Fields, Fields];
  const selecting = (version: string) => ({ ...app, spec: { ...(app['spec'] as Fields), selector: { version } } });
  const cache = pipeline('cache', [{ name: 'cache', kind: 'Cache', memoryCache: {} }]);
  const objects = [site({ '/': 'aging' }, attaching('Pipeline/cache')), cache, slice];
  await start(...objects, selecting('1'));
  status = 503;
  await write(...objects, selecting('2'));
  expect((await verdict()).text).toContain('a call to a backend fails for 100 % of stale.example');
});

it('blames a change whose failed calls a fallback hides', async () => {
  const { start, write, verdict } = tenant('hidden', own);
  const web = server('web', own, [], { rules: [{ host: 'hidden.example', paths: [route('/', 'app')] }] });
  const app = (port: number) =>
    pipeline(
      'app',
      [
        { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${port}` }] }] },
        { name: 'instead', kind: 'Fallback', mockCode: 200 },
      ],
      { flow: [{ filter: 'proxy', jumpIf: { failureCode: 'instead' } }, { filter: 'END' }, { filter: 'instead' }] },
    );
  await start(web, app(origins.app));
  await write(web, app(origins.broken));
  expect((await verdict()).text).toContain('a call to a backend fails for 100 % of hidden.example');
});
