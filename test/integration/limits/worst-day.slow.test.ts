// A gateway that is short of CPU or connections refuses those who cause it, serves the others, and says so.

import { describe, expect, it } from 'vitest';
import { allRights } from '#operator/admin/console/access/viewer.ts';
import { Views } from '#operator/admin/console/views/views.ts';
import { statusCommand } from '#operator/commands/status/status.ts';
import { topCommand } from '#operator/commands/top/top.ts';
import { get } from '#test/support/clients/answers.ts';
import { type Fields, Http2Peer } from '#test/support/clients/http2-peer.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { manifest, mock, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { loadRouter } from '#test/support/harness/router.ts';
import { reservePort } from '#test/support/ports.ts';
import { startRawOrigin } from '#test/support/servers/raw-origin.ts';

const soon = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 40_000 });
const site = (port: number, more: object = {}, names = ['busy', 'quiet']) => {
  const rules = names.map((name) => ({ host: `${name}.test`, paths: [route('/', name)] }));
  return server('web', port, [], { rules, ...more });
};
const request = (method: string, host: string): Fields => [
  [':method', method],
  [':scheme', 'http'],
  [':path', '/'],
  [':authority', host],
];

async function expectNamedFirst(world: World, sentence: RegExp): Promise<void> {
  const debug = ['--debug', `127.0.0.1:${world.debugPorts[0]}`];
  const top = async () =>
    (await runCommand(topCommand, debug)).out.split('\n').find((line) => /^(?!MISSING)[A-Z]{4}/.test(line));
  await soon(top).toMatch(new RegExp(`^OVERLOAD +${sentence.source}`));
  expect((await runCommand(statusCommand, debug)).out.split('\n')[0]).toMatch(sentence);
  using views = new Views({ control: world.control, loadRouter, portOffset: 0, now: Date.now }, 'files');
  const viewer = { name: 'admin', rights: () => Promise.resolve(allRights) };
  const overview = { method: 'GET', path: '/api/overview', query: new URLSearchParams(), body: null } as const;
  await soon(() => views.answer(overview, viewer)).toMatch(sentence);
}

describe('a thread that stays behind', () => {
  it('refuses the busy host in every form, serves the quiet one, applies a change, and recovers', async () => {
    const port = await reservePort();
    const spin = `export default { create: () => ({ handle(ctx) {
      for (const end = performance.now() + 4; performance.now() < end; );
      return ctx.respond({ body: 'busy' });
    } }) };`;
    const objects = (text: string): string =>
      manifest(
        site(port),
        mock('quiet', text),
        pipeline('busy', [{ name: 'spin', kind: 'Custom', module: 'spin.js' }]),
      );
    await using world = await startWorld({
      manifests: { 'web.yaml': objects('quiet'), 'spin.js': spin },
      threads: 1,
      via: 'in-process',
      flags: { 'early-refusal': 'true' },
    });
    await using clients = new AsyncDisposableStack();
    const crowd = Array.from({ length: 20 }, () => clients.use(Http2Peer.client(port).hello()));
    // 1,000 requests a second, of which the thread can serve 250. Every other one is a gRPC call. Clients wait for a second.
    let stream = -1;
    const rush = setInterval(() => {
      stream += 2;
      for (const [index, client] of crowd.entries()) {
        if (index % 2 === 0) client.headers(stream, request('GET', 'busy.test'));
        else
          client
            .headers(stream, [...request('POST', 'busy.test'), ['content-type', 'application/grpc']], 0)
            .data(stream, '\0\0\0\0\0', true);
        if (stream > 100 && !client.done(stream - 100)) client.reset(stream - 100);
      }
    }, 20);
    clients.defer(() => clearInterval(rush));
    const seen = (name: string, value: string): number =>
      crowd.flatMap(({ heads }) => [...heads.values()].flat()).filter(({ headers }) => headers.get(name) === value)
        .length;
    await soon(async () =>
      Math.min(seen('grpc-status', '14'), seen('retry-after', '1') - seen('grpc-status', '14')),
    ).toBeGreaterThan(100);
    // In a rush, the newest requests begin first. A single request between two batches of the crowd is therefore usually
    // served, but most of a burst is left waiting.
    const burst = () => Array.from({ length: 40 }, async () => (await world.get(port, '/', 'busy.test')).status);
    await soon(() => Promise.all(burst())).toContain(503);
    for (const host of ['unknown.test', '10.0.0.7']) expect((await world.get(port, '/', host)).status).toBe(404);
    await world.write('web.yaml', objects('changed'));
    await soon(async () => (await world.get(port, '/', 'quiet.test')).body).toBe('changed');
    const reason = /busy\.test.*; add proxies, or give them more CPU$/;
    await soon(() => world.proxy().runtime.states.collect()).toMatchObject([
      { state: 'short of CPU', reason: expect.stringMatching(reason) },
    ]);
    clearInterval(rush);
    await soon(async () => (await world.get(port, '/', 'busy.test')).status).toBe(200);
    const metrics = (await world.metrics()).join('\n');
    const refused = Number(/^easegress_overload_refused_by_host_total\{host="busy.test"\} (\d+)/m.exec(metrics)?.[1]);
    const logged = Number(/^easegress_http_errors_total\{code="Overloaded".*\} (\d+)/m.exec(metrics)?.[1]);
    expect(logged).toBeGreaterThan(0);
    expect(refused).toBeGreaterThan(5 * logged);
    expect(metrics).not.toContain('unknown.test');
  });
});

describe('a backend that hangs', () => {
  it('gets no more requests when its port is nearly full, and other hosts lose nothing', async () => {
    const port = await reservePort();
    let held = 0;
    await using origin = await startRawOrigin((connection) =>
      connection.onRequest(() => {
        held++;
      }),
    );
    const web = manifest(
      site(port, { maxConnections: 100 }, ['busy', 'small', 'quiet']),
      mock('quiet', 'quiet'),
      proxying('busy', origin.port),
      proxying('small', origin.port),
    );
    await using world = await startWorld({ manifests: { 'web.yaml': web }, threads: 1 });
    await using clients = new AsyncDisposableStack();
    const open = (length: number, host: string): RawClient[] =>
      Array.from({ length }, () => clients.use(new RawClient(port).send(get('/', host))));
    const waiting = open(80, 'busy.test');
    await soon(async () => held).toBe(80);
    // The port may count as short before the last requests have begun. A backend with few requests still gets them.
    waiting.push(...open(12, 'small.test'));
    await soon(async () => held).toBe(92);
    await soon(async () => (await world.metrics()).join('\n')).toMatch(/^easegress_http_connections_limit\{.*\} 100$/m);
    const isRefused = async (): Promise<boolean> => {
      await using client = new RawClient(port).send(get('/', 'busy.test'));
      await new Promise((resolve) => setTimeout(resolve, 300));
      return /^HTTP\/1\.1 503 .*\r\nretry-after: 1\r\n/is.test(client.received);
    };
    await soon(isRefused).toBe(true);
    expect((await world.get(port, '/', 'quiet.test')).body).toBe('quiet');
    expect(waiting.filter(({ received }) => received !== '')).toEqual([]);
    await expectNamedFirst(
      world,
      /port \d+ is short of connections: 9\d of 100 are in use, and it refuses .*busy.*`maxConnections`/,
    );
  });
});
