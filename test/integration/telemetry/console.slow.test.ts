// Tests the console's API on a gateway that runs from a folder.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { consoleCommand } from '#operator/commands/console.ts';
import { allRights, type Rights } from '#operator/admin/console/access/viewer.ts';
import { Views } from '#operator/admin/console/views/views.ts';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { ConsoleClient } from '#test/support/clients/console-client.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { manifest, object, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { inline } from '#test/support/fixtures/tls-manifests.ts';
import { createAuthority, issueServer } from '#proxy/common/primitives/crypto/certificate.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { loadRouter } from '#test/support/harness/router.ts';

const run = new AsyncDisposableStack();
const secret = '6d79736563726574';
const soon = { timeout: 10_000, interval: 200 };
let world: World;
let client: ConsoleClient;
let port: number;
let echoPort: number;

async function newLink(): Promise<string> {
  const debug = ['--debug', `127.0.0.1:${world.debugPorts[0]}`];
  return (await runCommand((argv, terminal) => consoleCommand(argv, terminal, AbortSignal.abort()), debug)).out;
}

beforeAll(async () => {
  [port, echoPort] = [await reservePort(), await reservePort()];
  run.use(await startEchoUpstream('echo', echoPort));
  const filters = [
    { name: 'check', kind: 'Validator', jwt: { algorithm: 'HS256', secret } },
    { name: 'hello', kind: 'Mock', rules: [{ match: {}, code: 200 }] },
    { name: 'sorry', kind: 'Mock', rules: [{ match: {}, code: 401 }] },
  ];
  const flow = [
    { filter: 'check', jumpIf: { invalid: 'sorry' } },
    { filter: 'hello' },
    { filter: 'END' },
    { filter: 'sorry' },
  ];
  const many = Array.from({ length: 30 }, (_, index) => route(`/a${index}/`, 'idle'));
  const paths = [
    ...many,
    route('/slow', 'idle'),
    route('/echo', 'echo'),
    route('/down', 'down'),
    route('/guarded', 'guarded'),
    route('/typo', 'ecko'),
  ];
  const now = Date.now();
  const validity = { from: new Date(now - 80 * 86_400_000), to: new Date(now + 10.5 * 86_400_000) };
  const pair = issueServer(createAuthority('Test CA', validity), 'Test CA', ['shop.test'], validity);
  const objects = manifest(
    server('web', port, paths),
    object('HTTPServer', 'tls', { address: '127.0.0.1', port: await reservePort(), ...inline(pair), rules: [] }),
    proxying('echo', echoPort),
    proxying('down', await reservePort()),
    pipeline('guarded', [...filters, { name: 'forgotten', kind: 'BandwidthLimiter', bytesPerSecond: 1024 }], { flow }),
    pipeline('idle', [
      {
        name: 'mock',
        kind: 'Mock',
        rules: [
          { match: { path: '/slow' }, code: 200, delay: '500ms' },
          { match: {}, code: 200 },
        ],
      },
    ]),
  );
  const manifests = { 'all.yaml': objects, 'broken.yaml': 'a: [' };
  world = run.use(await startWorld({ manifests, operatorFlags: { console: 'true' } }));
  for (const target of ['/echo', '/echo', '/echo', '/down?card=4111']) await world.get(port, target);
  client = await ConsoleClient.open(await newLink());
});
afterAll(() => run.disposeAsync());

describe('access', () => {
  it('accepts a link once', async () => {
    const link = await newLink();
    expect(await (await ConsoleClient.open(link)).get('/api/session')).toEqual({ signIn: 'link', user: 'local user' });
    await expect(ConsoleClient.open(link)).rejects.toThrow(/^401 .*already used/);
  });

  it('shows nothing without a token, or to another website', async () => {
    const stranger = new ConsoleClient(client.origin, 'guess');
    expect(await stranger.get('/api/session')).toEqual({ signIn: 'link', user: null });
    await expect(stranger.get('/api/objects')).rejects.toThrow(/^401/);
    expect((await client.send('/api/objects', undefined, { origin: `http://127.0.0.1:${port}` })).status).toBe(403);
  });

  it('compresses the page for a client that accepts it', async () => {
    const load = async (accepted: string) => {
      const response = await fetch(`${client.origin}/console.js`, { headers: { 'accept-encoding': accepted } });
      return [response.headers.get('content-encoding'), await response.text()];
    };
    const [encoding, text] = await load('gzip;q=0');
    expect([encoding, await load('br, gzip')]).toEqual([null, ['gzip', text]]);
  });

  it('refuses writes and bad input with a reason', async () => {
    expect((await fetch(`${client.origin}/api/object`, { method: 'DELETE' })).status).toBe(405);
    await expect(client.get('/api/routes', { limit: 501 })).rejects.toThrow(/^400 .*limit/);
    await expect(client.get('/api/sample', { filter: 'status >' })).rejects.toThrow(/^400 .*filter is invalid/);
    await expect(client.explain({ url: 'x'.repeat(70_000) })).rejects.toThrow(/^413/);
  });

  it('throttles only the user whose requests take too much CPU time', async () => {
    let cpuMs = 0;
    const source = { control: world.control, loadRouter, portOffset: 0, now: Date.now };
    using views = new Views(source, 'files', () => (cpuMs += 60_000));
    const search = (name: string, q: string) =>
      views.answer(
        { method: 'GET', path: '/api/routes', query: new URLSearchParams({ q }), body: null },
        { name, rights: () => Promise.resolve(allRights) },
      );
    await search('ada', 'down');
    await expect(search('ada', 'echo')).rejects.toMatchObject({ status: 429 });
    expect(await search('bob', 'echo')).toContain('/echo*');
  });

  it('only listens on loopback without a cluster', () => {
    const read = (...flags: string[]) => readOperatorSettings(flags, {}).console;
    expect(read('--files=.', '--console', '9092')).toEqual({ host: '127.0.0.1', port: 9092 });
    expect(read('--kubernetes', '--console=:9092')).toEqual({ host: '', port: 9092 });
    expect(() => read('--files=.', '--console=:9092')).toThrow(/--console: .*loopback/);
  });
});

describe('configuration', () => {
  it('lists broken objects first, with the remedy', async () => {
    const [first] = (await client.get('/api/objects')).rows;
    expect(first).toMatchObject({ name: 'web', health: 'error' });
    const { findings, uses } = await client.get('/api/object', {
      kind: 'HTTPServer',
      namespace: 'default',
      name: 'web',
    });
    expect(findings).toMatchObject([{ code: 'PipelineNotFound', remedy: expect.stringMatching(/\w/) }]);
    expect(uses.map(({ name }) => name).toSorted()).toEqual(['down', 'echo', 'guarded', 'idle']);
    expect(await client.get('/api/overview')).toMatchObject({
      // A Pipeline whose server has failed in the last minute is a third warning.
      objects: { error: 1, warning: expect.toBeOneOf([2, 3]), ok: expect.toBeOneOf([3, 2]) },
      routes: 35,
      proxies: 1,
      expiringCertificates: 1,
      fileFindings: [{ code: 'InvalidYaml' }],
    });
  });

  it('draws the jumps of a pipeline, and hides its secrets', async () => {
    const detail = await client.get('/api/object', { kind: 'Pipeline', namespace: 'default', name: 'guarded' });
    const label = (id: string) => detail.flows[0]?.steps.find((step) => step.id === id)?.label;
    expect(detail.flows[0]?.links.map((link) => `${label(link.from)} -${link.label}> ${label(link.to)}`)).toEqual([
      'request -> check',
      'check -> hello',
      'check -invalid> sorry',
      'hello -> response',
      'sorry -> response',
    ]);
    expect(detail).toMatchObject({ usedBy: [{ name: 'web' }], routes: { rows: [{ path: '/guarded*' }] } });
    expect(detail.manifest).toContain('algorithm: HS256');
    expect(JSON.stringify(detail)).not.toContain(secret);
  });

  it('shows a protection that has no effect', async () => {
    const { findings } = await client.get('/api/object', { kind: 'Pipeline', namespace: 'default', name: 'guarded' });
    expect(findings).toContainEqual(
      expect.objectContaining({
        code: 'FilterNeverRuns',
        message: expect.stringContaining('forgotten'),
        remedy: expect.stringContaining('`flow`'),
      }),
    );
  });

  it('searches routes by all words, in any letter case', async () => {
    const found = await client.get('/api/routes', { q: ' IDLE /a2', offset: 1, limit: 1 });
    expect(found).toMatchObject({ total: 11, rows: [{ path: '/a20/*', listener: `127.0.0.1:${port}` }] });
  });

  it('lists proxies and certificates', async () => {
    expect((await client.get('/api/proxies')).rows).toMatchObject([
      { name: 'proxy-0', state: 'current', load: { cpu: expect.any(Number), memory: expect.any(Number) } },
    ]);
    const { rows } = await client.get('/api/certificates');
    expect(rows).toMatchObject([
      { names: ['shop.test'], issuer: 'CN=Test CA', daysLeft: 10, objects: [{ name: 'tls' }] },
    ]);
  });

  it('explains a request', async () => {
    const { rules, steps } = await client.explain({ url: `localhost:${port}/echo` });
    expect(rules.filter(({ taken }) => taken)).toMatchObject([{ label: expect.stringContaining('/echo') }]);
    expect(steps.at(-1)).toMatchObject({ layer: 'upstream', ok: true });
  });

  it("shows the live state of a route's servers, and no findings of other routes", async () => {
    await expect
      .poll(() => client.explain({ url: `localhost:${port}/down` }), soon)
      .toMatchObject({
        answer: expect.stringContaining('proxies report problems'),
        steps: expect.arrayContaining([
          expect.objectContaining({
            ok: false,
            details: [expect.any(String), expect.stringContaining('ConnectFailed')],
          }),
        ]),
        findings: [],
      });
    const { findings } = await client.explain({ url: `localhost:${port}/typo` });
    expect(findings).toMatchObject([{ code: 'PipelineNotFound', file: expect.stringMatching(/^all\.yaml:\d+$/) }]);
  });
});

describe('traffic', () => {
  it('draws failing and busy routes before idle ones, from the listener to the server', async () => {
    const busyEdges = async () => {
      const { nodes, edges } = await client.get('/api/graph', { limit: 2 });
      const kindOf = (id: string) => nodes.find((node) => node.id === id)?.kind;
      return edges.filter(({ traffic }) => traffic !== null).map(({ from, to }) => `${kindOf(from)}>${kindOf(to)}`);
    };
    const way = ['listener>route', 'route>pipeline', 'pipeline>pool'];
    await expect.poll(busyEdges, soon).toEqual([...way, ...way, 'pool>endpoint', 'pool>endpoint']);
    const { nodes, omittedRoutes } = await client.get('/api/graph', { limit: 1 });
    expect([nodes.filter(({ kind }) => kind === 'route').map(({ label }) => label), omittedRoutes]).toEqual([
      ['/down*'],
      34,
    ]);

    const endpoint = (await client.get('/api/graph')).nodes.find(({ label }) => label === `127.0.0.1:${echoPort}`);
    const id = endpoint?.id ?? '';
    expect((await client.get('/api/graph', { focus: id })).nodes).toHaveLength(5);
    expect(await client.get('/api/figures', { id })).toMatchObject({ requests: 3, codes: { 200: 3 } });
    expect(await client.get('/api/figures', { id: 'all' })).toMatchObject({ requests: 4, errors: 1 });
    const down = nodes.find(({ kind }) => kind === 'route')?.id ?? '';
    expect((await client.get('/api/endpoints', { id: down })).rows).toMatchObject([
      { name: 'GET /down', codes: { 503: 1 } },
    ]);
  });

  it('finds the slowest route, which is neither failing nor busy', async () => {
    await world.get(port, '/slow');
    const { nodes } = await client.get('/api/graph', { limit: 1, order: 'latency' });
    expect(nodes.filter(({ kind }) => kind === 'route')).toMatchObject([{ label: '/slow*' }]);
  });

  it('lists failures with their layer, and without query values', async () => {
    const { rows } = await client.get('/api/failures');
    expect(rows).toMatchObject([{ object: { name: 'web' }, failure: { layer: 'upstream' } }]);
    expect(JSON.stringify(rows)).not.toContain('card=4111');
  });

  it('reports what is failing, since when and why, as far as the user may see it', async () => {
    const [problem] = await client.get('/api/problems');
    expect(problem).toMatchObject({
      kind: 'failing',
      label: '/down*',
      since: expect.closeTo(Date.now(), -6) as number,
      cause: { object: { kind: 'Pipeline', name: 'down' } },
      lastFailure: expect.stringContaining('ConnectFailed') as string,
    });
    expect((await client.get('/api/figures', { id: problem?.id ?? '' })).node.label).toBe('/down*');

    using views = new Views({ control: world.control, loadRouter, portOffset: 0, now: Date.now }, 'cluster');
    const seenWith = async (key: string, limits: Partial<Rights>): Promise<unknown> => {
      const rights = { ...allRights, allTraffic: false, ...limits, key };
      const call = { method: 'GET', path: '/api/problems', query: new URLSearchParams(), body: null } as const;
      return JSON.parse(await views.answer(call, { name: key, rights: () => Promise.resolve(rights) }));
    };
    expect(await seenWith('no traffic', { traffic: () => false })).toMatchObject([
      { cause: problem?.cause, lastFailure: '' },
    ]);
    expect(await seenWith('server', { object: ({ name }) => name === 'web' })).toMatchObject([
      { cause: null, lastFailure: '' },
    ]);
    expect(await seenWith('pipeline', { object: ({ name }) => name === 'down' })).toEqual([]);
  });

  it('names a server that refuses connections', async () => {
    const troubles = async () => {
      for (let n = 0; n < 5; n++) await world.get(port, '/down');
      return (await client.get('/api/troubles')).rows;
    };
    await expect
      .poll(troubles, soon)
      .toMatchObject([{ object: { kind: 'Pipeline', name: 'down' }, text: expect.stringContaining('is failing') }]);
  });

  it('samples the requests that match a filter', async () => {
    const sampled = async () => {
      for (const target of ['/a1/', '/a2/']) await world.get(port, target);
      return [...new Set((await client.get('/api/sample', { filter: 'path == /a1/' })).rows.map(({ path }) => path))];
    };
    await expect.poll(sampled, soon).toEqual(['/a1/']);
  });

  it('lets a hundred consoles share the work', async () => {
    const { counts } = world.control.questions;
    const before = counts.asked + counts.shared;
    const graphs = await Promise.all(Array.from({ length: 100 }, () => client.get('/api/graph', { window: '5m' })));
    expect(graphs.every(({ nodes }) => nodes.length > 20)).toBe(true);
    expect(counts.asked + counts.shared - before).toBeLessThan(50);
  });
});

it('lists idle routes while few routes are busy', async () => {
  await world.get(port, '/echo');
  expect(await client.get('/api/routes', { idle: 'folded' })).toMatchObject({ folded: 0, total: 35 });
});
