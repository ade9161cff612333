import { createServer, type RequestListener } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { mirrorLimits } from '#proxy/toolkit/pools/mirror-call.ts';
import { get, KeptConnection, post } from '#test/support/clients/answers.ts';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

const rest = new AsyncDisposableStack();
let world: World;
let port = 0;
let mainPort = 0;

async function listen(listener: RequestListener): Promise<number> {
  const at = await reservePort();
  const origin = rest.use(createServer(listener).listen(at, '127.0.0.1'));
  rest.defer(() => origin.closeAllConnections());
  return at;
}

beforeAll(async () => {
  port = await reservePort();
  mainPort = await listen(
    (request, response) => void text(request).then((body) => response.end(`main ${body.length}`)),
  );
  world = rest.use(await startWorld({ manifests: {} }));
});

afterAll(() => rest.disposeAsync());

async function mirrorTo(name: string, mirrorPort: number, more: object = {}): Promise<void> {
  const filter = { urls: [{ url: { prefix: '/copied' } }] };
  const mirrorPool = { servers: [{ url: `http://127.0.0.1:${mirrorPort}` }], filter, ...more };
  const web = server('web', port, [route('/', name)], { clientMaxBodySize: -1 });
  await world.write('web.yaml', manifest(web, proxying(name, mainPort, {}, { mirrorPool })));
}

function counted(name: string, event: string, count: number): Promise<void> {
  const line = `easegress_filter_events_total{pipeline="default/${name}",filter="proxy",kind="Proxy",event="${event}"} ${count}`;
  const events = async () => (await world.metrics()).filter((each) => each.includes('filter_events'));
  return vi.waitFor(async () => expect(await events()).toContain(line), 15_000);
}

describe('a mirror pool', () => {
  it('gets matching requests with their bodies, on one connection', async () => {
    const seen: string[] = [];
    const sockets = new Set<unknown>();
    const mirror = await listen((request, response) => {
      sockets.add(request.socket);
      void text(request).then((body) =>
        response.end(String(seen.push(`${request.method} ${request.url} ${body.length}`))),
      );
    });
    await mirrorTo('good', mirror);
    await world.get(port, '/other');
    expect((await world.get(port, '/copied?a=1')).body).toBe('main 0');
    await counted('good', 'mirrored', 1);
    expect((await world.ask(port, post('/copied', 'a'.repeat(500_000)))).body).toBe('main 500000');
    await counted('good', 'mirrored', 2);
    expect([seen, sockets.size]).toEqual([['GET /copied?a=1 0', 'POST /copied 500000'], 1]);
  });

  it('does not affect clients if it refuses connections or names an unknown policy', async () => {
    await mirrorTo('down', await reservePort(), { retryPolicy: 'unknown' });
    expect((await world.ask(port, post('/copied', 'abc'))).body).toBe('main 3');
    await counted('down', 'mirror_failed', 1);
  });

  it('does not hold up an upload if it does not read', async () => {
    await mirrorTo('deaf', await listen(() => {}));
    expect((await world.ask(port, post('/copied', 'a'.repeat(30_000_000)))).body).toBe('main 30000000');
    await counted('deaf', 'mirror_dropped', 1);
  });

  it('gets a limited number of requests if it never responds, and clients get all responses', async () => {
    await mirrorTo('silent', await listen(() => {}));
    await using client = new KeptConnection(port);
    for (let i = 0; i < mirrorLimits.requests + 5; i++) expect((await client.ask(get('/copied'))).status).toBe(200);
    await counted('silent', 'mirror_dropped', 5);
  });
});
