import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { clientsWithMemory } from '#proxy/protocols/exchange/client-memory.ts';
import { memoryBudget, overBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { get } from '#test/support/clients/answers.ts';
import { type Fields, get as getFields, Http2Peer, post as postFields } from '#test/support/clients/http2-peer.ts';
import { manifest, mock, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { type RawOrigin, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { badAnswers } from '#test/support/clients/steady-client.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { until } from '#test/support/until.ts';

// One address tries to fill a thread's memory, far beyond its budget, with data that the origin never reads. That
// address is refused from three quarters of the budget on. A client at another address keeps sending requests and is
// never refused, whatever the attacker tries.

let world: World;
let origin: RawOrigin;
let port = 0;
const rest = new AsyncDisposableStack();
const mebibyte = 1024 * 1024;
const hostile = '127.0.0.2';

beforeAll(async () => {
  port = await reservePort();
  // Accepts requests and never responds.
  origin = rest.use(await startRawOrigin((connection) => connection.onRequest(() => undefined)));
  const web = manifest(
    server('web', port, [route('/good', 'good'), route('/', 'up')]),
    mock('good', 'good'),
    proxying('up', origin.port),
  );
  world = rest.use(await startWorld({ manifests: { 'web.yaml': web }, flags: { 'memory-budget': '8' } }));
});

afterAll(async () => {
  await rest.disposeAsync();
  memoryBudget.limit = Number.POSITIVE_INFINITY;
  memoryBudget.share = Number.POSITIVE_INFINITY;
});

afterEach(async ({ task }) => {
  while (task.result?.state !== 'fail' && clientsWithMemory() > 0)
    await new Promise((resolve) => setTimeout(resolve, 10));
});

function to(fields: Fields, path: string): Fields {
  return fields.map(([name, value]) => [name, name === ':path' ? path : value]);
}

async function shed(what: string): Promise<number> {
  const line = (await world.metrics()).find((each) => each.startsWith(`easegress_shed_total{what="${what}"} `));
  return Number(line?.split(' ').at(-1) ?? Number.NaN);
}

/** Returns the steady client's bad responses, and the peak memory held during the attack. */
async function duringAttack(attack: () => Promise<void>): Promise<{ bad: string[]; peak: number }> {
  let peak = 0;
  const watch = setInterval(() => (peak = Math.max(peak, memoryBudget.connections + memoryBudget.bodies)), 1);
  const bad = await badAnswers(port, attack, '/good');
  clearInterval(watch);
  return { bad, peak };
}

describe('a hostile address', () => {
  it('is refused when it parks mebibytes of request heads, and other addresses are not', async () => {
    const large = (path: string): Fields => [...to(getFields, path), ['x-a', 'x'.repeat(15_000)]];
    const clients = Array.from({ length: 16 }, () => Http2Peer.client(port, hostile).hello());
    const { bad, peak } = await duringAttack(async () => {
      for (let stream = 1; stream < 80; stream += 2) {
        for (const client of clients) client.headers(stream, large('/silent'));
        await new Promise((resolve) => setTimeout(resolve, 25));
      }
    });
    expect(bad).toEqual([]);
    expect(peak).toBeLessThan(7 * mebibyte);
    expect(await shed('address')).toBeGreaterThan(0);
    expect(await shed('request')).toBe(0);
    expect(await shed('greedy')).toBe(0);
    // Even a request that would cost nothing is refused, and the response says when to retry.
    const asking = Http2Peer.client(port, hostile).hello().headers(1, large('/good/refused'));
    await asking.untilDone(1);
    expect(asking.status(1)).toBe(503);
    expect(asking.heads.get(1)?.[0]?.headers.get('retry-after')).toBe('1');
    expect(await world.logged('/good/refused')).toMatchObject({
      'error.type': 'Overloaded',
      'error.message': 'client address exceeds its memory share',
    });
    await Promise.all([...clients, asking].map((client) => client[Symbol.asyncDispose]()));
  });
  it('loses the bodies that it sends and nobody reads, and other addresses lose nothing', async () => {
    const fields = to(postFields, '/silent');
    const clients = Array.from({ length: 24 }, () => Http2Peer.client(port, hostile).hello());
    const { bad, peak } = await duringAttack(async () => {
      for (const client of clients) for (const stream of [1, 3, 5, 7]) client.headers(stream, fields, 0);
      for (let i = 0; i < 16; i++) {
        for (const client of clients) for (const stream of [1, 3, 5, 7]) client.data(stream, 'x'.repeat(16_000));
        await new Promise((resolve) => setTimeout(resolve, 25));
      }
    });
    expect(bad).toEqual([]);
    expect(peak).toBeLessThan(7 * mebibyte);
    await Promise.all(clients.map((client) => client[Symbol.asyncDispose]()));
  });

  it('is disconnected when several such addresses exceed the budget together, while light users are not', async () => {
    const addresses = [2, 3, 4, 5, 6, 7].map((last) => `127.0.0.${last}`);
    const partial = `GET /silent HTTP/1.1\r\nHost: a.test\r\nX-A: ${'x'.repeat(50_000)}\r\n\r\n`;
    // Beyond the budget, every new request is refused. So the light user's request must be in flight before that.
    await using fair = new RawClient(port).send(get('/silent/fair', 'a.test'));
    await until('the origin has the request', () => origin.requests.some((text) => text.includes('/silent/fair')));
    await using clients = new AsyncDisposableStack();
    for (const address of addresses) {
      for (let count = 0; count < 30; count++) clients.use(new RawClient(port, address).send(partial));
    }
    await until('a client is disconnected', async () => (await shed('greedy')) > 0);
    await until('the rest fit the budget', () => !overBudget());
    expect((await world.ask(port, get('/good', 'a.test'))).status).toBe(200);
    expect(fair.received).toBe('');
  });
});
