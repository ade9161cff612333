// `easegress top` and /status/objects against a gateway with two proxies.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { topCommand } from '#operator/commands/top/top.ts';
import { topPage, type TopPage } from '#operator/admin/traffic/page.ts';
import { ConsoleClient } from '#test/support/clients/console-client.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { manifest, mock, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

const run = new AsyncDisposableStack();
let world: World;
let closed = 0;

beforeAll(async () => {
  const port = await reservePort(2);
  closed = await reservePort();
  const origin = run.use(await startEchoUpstream('origin'));
  const cart = (...ports: number[]): string => {
    const pools = [{ servers: ports.map((one) => ({ url: `http://127.0.0.1:${one}` })) }];
    return manifest(pipeline('cart', [{ name: 'proxy', kind: 'Proxy', pools }]));
  };
  const paths = [route('/home', 'home'), route('/cart', 'cart'), route('/gone', 'gone')];
  const web = manifest(
    server('web', port, [...paths, route('/closed', 'closed')]),
    mock('home', 'hello'),
    object('MQTTProxy', 'devices', { address: '127.0.0.1', port: await reservePort(2), anonymous: true }),
    pipeline('closed', [{ name: 'sign', kind: 'Mock', rules: [{ match: {}, code: 503 }] }]),
  );
  world = run.use(
    await startWorld({
      manifests: { 'web.yaml': web, 'cart.yaml': cart(origin.port), 'torn.yaml': 'a: [' },
      proxies: 2,
      operatorFlags: { console: 'true' },
    }),
  );
  await world.write('cart.yaml', cart(closed));
  await world.applied();
  for (const [path, count] of Object.entries({ '/home': 4, '/cart?key=secret': 3, '/gone': 2, '/closed': 1 })) {
    for (let n = 0; n < count; n++) await world.get(port + (n % 2) * portStep, path);
  }
});
afterAll(() => run.disposeAsync());

const top = (...argv: string[]) => runCommand(topCommand, ['--debug', String(world.debugPorts[0]), ...argv]);
const page = async (...argv: string[]): Promise<TopPage> =>
  topPage.parse(JSON.parse((await top(...argv, '-o', 'json')).out));
const names = async (...argv: string[]): Promise<string[]> => (await page(...argv)).rows.map(({ name }) => name);

describe('easegress top', () => {
  it('shows what is failing, since when, which object causes it, and what changed', async () => {
    const { code, out } = await top();
    expect(code).toBe(0);
    expect(out).toMatch(/^\S+ {3}2 proxies .* \d+% fail/);
    expect(out).toMatch(/FAILING +\/cart\* of HTTPServer default\/web\n +100% of .* fail with 503, since \d\d:\d\d/);
    expect(out).toContain(
      `cause: Pipeline default/cart: 100% of the calls to server 127.0.0.1:${closed} of pool “proxy” fail`,
    );
    expect(out).toMatch(/changed at \S+ the configuration of Pipeline default\/cart/);
    expect(out).toMatch(/last: GET \S*\/cart\?key=\*\*\* got 503: ConnectFailed/);
    expect(out).toMatch(/cause: HTTPServer default\/web: the route has no usable backend: .*gone/);
    expect(out).toContain('cause: Pipeline default/closed: filter sign (Mock) ends them with the result mocked');
    expect(out).toMatch(/^OBJECT +File torn\.yaml\S*: \w/m);
    expect(out).not.toMatch(/secret|configuration of HTTPServer/);
  });

  it('merges the proxies, and has a view of each level', async () => {
    const { rows } = await page();
    expect(rows.map(({ name, totals }) => [name, totals.requests])).toEqual([
      ['/home*', 4],
      ['/cart*', 3],
      ['/gone*', 2],
      ['/closed*', 1],
    ]);
    expect(await names('--sort', 'failures', '--limit', '1')).toEqual(['/cart*']);
    expect(await names('--view', 'listeners')).toEqual([expect.stringMatching(/^http 127\.0\.0\.1:\d+$/)]);
    expect(await names('--view', 'hosts')).toEqual([expect.stringMatching(/^\* on port \d+$/)]);
    expect(await names('--view', 'endpoints', '--limit', '2')).toEqual(['GET /home in /home*', 'GET /cart in /cart*']);
    expect(await names('--view', 'endpoints', '--sort', 'failures', 'pipeline/cart')).toEqual(['GET /cart in /cart*']);
    expect(await names('--view', 'pipelines')).toEqual(['home', 'cart', 'closed']);
    expect(await names('--view', 'filters')).toEqual(['mock', 'proxy', 'sign']);
    expect(await names('--view', 'pools')).toEqual(['proxy#main']);
    expect(await names('--view', 'servers')).toEqual([`127.0.0.1:${closed} in proxy#main`]);
    expect((await top('--view', 'servers')).out).toContain(`127.0.0.1:${closed} in proxy  `);
    expect((await page()).problems.map(({ cause }) => cause?.text).join()).toContain('pool proxy#main');
    expect((await top('-o', 'wide')).out).toMatch(/REQ\/S:15M .* P25 .* P99\.9 +TOTAL +IN +OUT +CODES\n.* 200:100%\n/);
  });

  it('shows an MQTT broker, unless another object is named', async () => {
    const line = /^MQTT +MQTTProxy default\/devices: broker .*is serving: connections 0/m;
    const outputs = await Promise.all([top(), top('mqttproxy/devices'), top('home')]);
    expect(outputs.map(({ out }) => line.test(out))).toEqual([true, true, false]);
  });

  it('narrows everything to an object', async () => {
    const { rows, problems } = await page('Pipelines/cart');
    expect([rows.map(({ name }) => name), problems.map(({ route: name }) => name)]).toEqual([['/cart*'], ['/cart*']]);
    expect((await top('home')).out).toContain('No route fails');
    expect(await names('httpserver', 'web', '-n', 'default', '--view', 'pipelines')).toHaveLength(3);
  });

  it.each([
    [['pipeline/crat'], 'there is no pipeline crat; did you mean cart?'],
    [['-n', 'other'], 'there are no objects in the namespace other'],
    [['servers'], 'use --view servers'],
    [['a/b/c'], 'a/b/c is not an object'],
    [['--limit', '0'], 'from 1 to 200'],
    [['--interval', '1ms'], 'from 1s to 1h'],
  ])('refuses %j', async (argv, message) => {
    await expect(top(...argv)).rejects.toThrow(message);
  });

  it('explains what to do if no operator is running', async () => {
    await expect(runCommand(topCommand, [])).rejects.toThrow('set its debug port with --debug');
    await expect(top('--debug', String(world.debugPorts[1]))).rejects.toThrow('use the debug port of an operator');
    await expect(top('--debug', String(closed))).rejects.toThrow('/debug/top cannot be reached');
  });
});

describe('/status/objects/NAME', () => {
  const status = (name: string) => fetch(`http://127.0.0.1:${world.debugPorts[0]}/status/objects/${name}`);

  it("has Easegress's fields for an HTTPServer", async () => {
    const topN = [{ method: 'GET', path: '/home', count: 4 }, { path: '/cart', errCount: 3, m15ErrPercent: 1 }, {}, {}];
    expect(await (await status('web')).json()).toMatchObject({
      'eg-traffic-default/web/eg-default-name': {
        spec: { kind: 'HTTPServer', name: 'web' },
        status: { name: 'web', state: 'running', count: 10, errCount: 6, codes: { 200: 4, 503: 6 }, topN },
        timestamp: expect.closeTo(Date.now() / 1000, -3) as number,
      },
    });
  });

  it('has the pools of a Pipeline, and 404 for an unknown object', async () => {
    expect(await (await status('cart')).json()).toMatchObject({
      'eg-traffic-default/cart/eg-default-name': {
        status: { health: '', filters: { proxy: { mainPool: { stat: { count: 3 } } } } },
      },
    });
    for (const name of ['absent', 'cart?namespace=other', 'cart?kind=Secret'])
      expect((await status(name)).status).toBe(404);
  });
});

it('names a proxy that has stopped in `top` and in the console, until it is back', async () => {
  const link = await fetch(`http://127.0.0.1:${world.debugPorts[0]}/debug/console-link`, { method: 'POST' });
  const client = await ConsoleClient.open(((await link.json()) as { link: string }).link);
  const soon = { timeout: 10_000, interval: 250 };
  await world.stopProxy(1);
  await expect.poll(async () => (await top()).out, soon).toMatch(/^GONE +proxy proxy-1 disconnected at \d\d:/m);
  expect(await client.get('/api/proxies')).toMatchObject({ gone: [{ name: 'proxy-1' }] });
  expect(await client.get('/api/overview')).toMatchObject({ gone: { count: 1 } });
  await world.startProxy(1);
  await expect.poll(async () => (await page()).gone, soon).toEqual([]);
});
