import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { flag, frameType } from '#proxy/protocols/http2/frames.ts';
import { get } from '#test/support/clients/answers.ts';
import {
  type Fields,
  get as getFields,
  Http2Peer,
  number,
  post as postFields,
} from '#test/support/clients/http2-peer.ts';
import { manifest, mock, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { answer, startRawOrigin, type RawOrigin } from '#test/support/servers/raw-origin.ts';
import { badAnswers } from '#test/support/clients/steady-client.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// Tests the four slow attacks on a server: slow heads, slow bodies, ranges and slow reads. Many hostile clients attack
// at once while another client keeps sending requests. That client must be unaffected, and the attackers must be gone
// in the end.

let world: World;
let port = 0;
let origin: RawOrigin;
const rest = new AsyncDisposableStack();
const hostile = 40;
const readers = 8;
const big = Buffer.alloc(24 * 1024 * 1024, 'x');
const ranges = `Range: bytes=0-${Array.from({ length: 1300 }, (_, i) => `,5-${i}`).join('')}`;

beforeAll(async () => {
  port = await reservePort();
  origin = rest.use(
    await startRawOrigin((connection) =>
      connection.onRequest((request) => {
        if (!request.includes('/big')) return connection.send(answer('ok'));
        connection.send(`HTTP/1.1 200 OK\r\nContent-Length: ${big.length}\r\n\r\n`);
        connection.send(big);
        return undefined;
      }),
    ),
  );
  const web = manifest(
    server('web', port, [route('/good', 'good'), route('/', 'up')]),
    mock('good', 'good'),
    proxying('up', origin.port, { serverMaxBodySize: -1 }),
  );
  world = rest.use(
    await startWorld({
      manifests: { 'web.yaml': web },
      limits: { headerTimeout: 600, bodyTimeout: 600, writeTimeout: 600, rateWindow: 600 },
    }),
  );
});

afterAll(() => rest.disposeAsync());

/** Each hostile client sends a little and waits, until all are disconnected or have a response. */
async function attack<C extends AsyncDisposable>(
  clients: readonly C[],
  drip: (client: C) => void,
  over: (client: C) => boolean,
): Promise<void> {
  while (!clients.every(over)) {
    for (const client of clients) if (!over(client)) drip(client);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  for (const client of clients) await client[Symbol.asyncDispose]();
}

function rawClients(count: number, first: string): RawClient[] {
  return Array.from({ length: count }, () => new RawClient(port).send(first));
}

function peers(count: number, settings: Parameters<Http2Peer['hello']>[0] = []): Http2Peer[] {
  return Array.from({ length: count }, () => Http2Peer.client(port).hello(settings));
}

/** Keeps sending HTTP/2 requests, and returns the statuses other than 200. */
async function badStatuses(during: () => Promise<void>): Promise<number[]> {
  await using peer = Http2Peer.client(port).hello();
  const fields: Fields = getFields.map(([name, value]) => [name, name === ':path' ? '/good' : value]);
  const bad: number[] = [];
  let acting = true;
  const asking = (async () => {
    for (let stream = 1; acting; stream += 2) {
      peer.headers(stream, fields);
      await peer.untilDone(stream);
      if (peer.status(stream) !== 200) bad.push(peer.status(stream));
    }
  })();
  await during().finally(() => (acting = false));
  await asking;
  return bad;
}

/** Keeps sending requests in both protocols, and returns the failures. */
async function asksAllTheWhile(during: () => Promise<void>): Promise<unknown[]> {
  const bad: unknown[] = [];
  const statuses = await badStatuses(async () => void bad.push(...(await badAnswers(port, during, '/good'))));
  return [...bad, ...statuses];
}

describe('deliberately slow HTTP/1.1 clients', () => {
  it('get 408 if they never finish their head', async () => {
    const clients = rawClients(hostile, 'GET / HTTP/1.1\r\nHost: a.test\r\n');
    const drip = (client: RawClient): void => void client.send('X-A: b\r\n');
    expect(await asksAllTheWhile(() => attack(clients, drip, ({ ended, closed }) => ended || closed))).toEqual([]);
    for (const client of clients) expect(client.received).toContain(' 408 ');
  });

  it('get 408 if they never finish their body, and the origin gets no complete request', async () => {
    const before = origin.requests.length;
    const clients = rawClients(hostile, 'POST /up HTTP/1.1\r\nHost: a.test\r\nContent-Length: 8192\r\n\r\n');
    const drip = (client: RawClient): void => void client.send('x');
    expect(await asksAllTheWhile(() => attack(clients, drip, ({ ended, closed }) => ended || closed))).toEqual([]);
    for (const client of clients) expect(client.received).toContain(' 408 ');
    expect(origin.requests).toHaveLength(before);
  });

  it("get the origin's response if they request a thousand ranges, since ranges are up to the origin", async () => {
    const clients = rawClients(hostile, get('/ranges', 'a.test', ranges));
    expect(
      await asksAllTheWhile(() =>
        attack(
          clients,
          () => {},
          ({ received }) => received !== '',
        ),
      ),
    ).toEqual([]);
    for (const client of clients) expect(client.received).toContain(' 200 ');
    expect(origin.requests.at(-1)).toContain(ranges);
  });

  it('are disconnected if they do not read', async () => {
    const clients = rawClients(readers, get('/big', 'a.test'));
    for (const { socket } of clients) socket.pause();
    const gone = (): boolean => memoryBudget.connections === 0 && openOnes() === 2;
    // A paused socket does not report that it was closed. The memory held for these clients shows it instead, once
    // there is any.
    while (memoryBudget.connections === 0) await new Promise((resolve) => setTimeout(resolve, 10));
    expect(await asksAllTheWhile(() => attack(clients, () => {}, gone))).toEqual([]);
  });
});

describe('deliberately slow HTTP/2 clients', () => {
  it('lose the connection if they never finish their head', async () => {
    const clients = peers(hostile);
    for (const client of clients) await client.until(() => client.of(frameType.settings, 0).length === 2);
    for (const client of clients) client.frame(frameType.headers, flag.endStream, 1, Buffer.of(0x82));
    const drip = (client: Http2Peer): void => void client.frame(frameType.continuation, 0, 1, Buffer.of(0x84));
    expect(await asksAllTheWhile(() => attack(clients, drip, ({ over }) => over))).toEqual([]);
    for (const client of clients) expect(client.goaway).toBeGreaterThan(0);
  });

  it('get 408 if they never finish their bodies', async () => {
    const clients = peers(4);
    const streams = Array.from({ length: 20 }, (_, i) => 2 * i + 1);
    const fields: Fields = [...postFields, ['content-length', '8192']];
    for (const client of clients) for (const stream of streams) client.headers(stream, fields, 0);
    const drip = (client: Http2Peer): void => {
      for (const stream of streams) if (client.status(stream) === 0) client.data(stream, 'x');
    };
    const answered = (client: Http2Peer): boolean => streams.every((stream) => client.status(stream) !== 0);
    expect(await asksAllTheWhile(() => attack(clients, drip, answered))).toEqual([]);
    for (const client of clients) for (const stream of streams) expect(client.status(stream)).toBe(408);
  });

  it("get the origin's response if they request a thousand ranges", async () => {
    const clients = peers(hostile);
    const fields: Fields = [...getFields, ['range', ranges.slice('Range: '.length)]];
    for (const client of clients) client.headers(1, fields);
    expect(
      await asksAllTheWhile(() =>
        attack(
          clients,
          () => {},
          (client) => client.done(1),
        ),
      ),
    ).toEqual([]);
    for (const client of clients) expect(client.status(1)).toBe(200);
  });

  it('lose the connection if they open their windows byte by byte', async () => {
    const clients = peers(readers, [[4, 1]]);
    const fields: Fields = getFields.map(([name, value]) => [name, name === ':path' ? '/big' : value]);
    for (const client of clients) for (const stream of [1, 3, 5]) client.headers(stream, fields);
    const drip = (client: Http2Peer): void => {
      for (const stream of [1, 3, 5]) client.frame(frameType.windowUpdate, 0, stream, number(1));
    };
    expect(await asksAllTheWhile(() => attack(clients, drip, ({ over }) => over))).toEqual([]);
    for (const client of clients) expect(client.goaway).toBe(11);
  });
});

it('no memory or connection is retained after the attacks', async () => {
  while (memoryBudget.connections + memoryBudget.origins > 0) await new Promise((resolve) => setTimeout(resolve, 50));
  while (openOnes() > 0) await new Promise((resolve) => setTimeout(resolve, 50));
});

function openOnes(): number {
  return [...world.proxy().runtime.memory.openConnections()][0]?.[1] ?? 0;
}
