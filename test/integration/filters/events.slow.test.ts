import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { get as request, Http2Peer } from '#test/support/clients/http2-peer.ts';
import { reportMeasurement } from '#test/support/full-run.ts';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// Tests responses that arrive gradually: server-sent events and long polls, with HTTP/1.1 and HTTP/2 clients.

interface EventOrigin extends AsyncDisposable {
  readonly port: number;
  readonly streams: { readonly request: IncomingMessage; readonly response: ServerResponse; closed: boolean }[];
  until(condition: () => boolean): Promise<void>;
}

/** Responds to every request with the head of an event stream, and then waits for the test. */
async function startEventOrigin(): Promise<EventOrigin> {
  const streams: EventOrigin['streams'] = [];
  let waiting: (() => void)[] = [];
  const changed = (): void => {
    const woken = waiting;
    waiting = [];
    for (const wake of woken) wake();
  };
  const http = createServer({ keepAliveTimeout: 0 }, (incoming, response) => {
    const stream = { request: incoming, response, closed: false };
    streams.push(stream);
    response.on('close', () => {
      stream.closed = true;
      changed();
    });
    response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-cache' });
    response.flushHeaders();
    changed();
  });
  await listen(http);
  return {
    port: (http.address() as AddressInfo).port,
    streams,
    async until(condition) {
      while (!condition()) await new Promise<void>((resolve) => waiting.push(resolve));
    },
    async [Symbol.asyncDispose]() {
      http.closeAllConnections();
      http.close();
      await once(http, 'close');
    },
  };
}

/** A client of one event stream, in either protocol. */
interface Listening extends AsyncDisposable {
  /** Resolves when the response head has arrived. */
  opened(): Promise<unknown>;
  received(text: string): Promise<unknown>;
  over(): Promise<unknown>;
  leave(): void;
}

const clients: Readonly<Record<string, (port: number, fields?: readonly (readonly [string, string])[]) => Listening>> =
  {
    'HTTP/1.1': (port, fields = []) => {
      const client = new RawClient(port).send(get('/', 'a.test', ...fields.map((field) => field.join(': '))));
      return {
        opened: () => client.untilReceived('\r\n\r\n'),
        received: (text) => client.untilReceived(text),
        over: () => client.until(({ received }) => received.endsWith('0\r\n\r\n')),
        leave: () => client.socket.destroy(),
        [Symbol.asyncDispose]: () => client[Symbol.asyncDispose](),
      };
    },
    'HTTP/2': (port, fields = []) => {
      const client = Http2Peer.client(port)
        .hello()
        .headers(1, [...request, ...fields]);
      return {
        opened: () => client.until(() => client.status(1) === 200),
        received: (text) => client.until(() => client.text(1).includes(text)),
        over: () => client.untilDone(1),
        leave: () => void client.reset(1),
        [Symbol.asyncDispose]: () => client[Symbol.asyncDispose](),
      };
    },
  };

type Fields = Readonly<Record<string, unknown>>;

interface Gateway extends AsyncDisposable {
  readonly port: number;
  readonly origin: EventOrigin;
  readonly world: World;
}

async function startGateway(pool: Fields = {}, more: Fields = {}): Promise<Gateway> {
  await using parts = new AsyncDisposableStack();
  const port = await reservePort();
  const origin = parts.use(await startEventOrigin());
  const web = manifest(server('web', port, [route('/', 'up')], more), proxying('up', origin.port, pool));
  const world = parts.use(await startWorld({ manifests: { 'web.yaml': web } }));
  const kept = parts.move();
  return { port, origin, world, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

describe.each(Object.keys(clients))('an event stream to a client that uses %s', (protocol) => {
  const open = (port: number, fields?: readonly (readonly [string, string])[]): Listening => {
    const client = clients[protocol]?.(port, fields);
    if (client === undefined) throw new Error(protocol);
    return client;
  };

  it('starts with its head, and delivers each event before the next is written', async () => {
    await using gateway = await startGateway();
    const { port, origin } = gateway;
    await using client = open(port);
    await client.opened();
    const response = origin.streams[0]?.response;
    for (let n = 0; n < 50; n++) {
      response?.write(`id: ${n}\ndata: ${'x'.repeat(n)}\n\n`);
      await client.received(`id: ${n}\n`);
    }
    response?.end('data: last\n\n');
    await client.received('data: last');
    await client.over();
  });

  it('resumes where it broke off, because Last-Event-ID and Accept are forwarded', async () => {
    await using gateway = await startGateway();
    const { port, origin } = gateway;
    await using client = open(port, [
      ['last-event-id', '42-a'],
      ['accept', 'text/event-stream'],
    ]);
    await client.opened();
    expect(origin.streams[0]?.request.headers).toMatchObject({
      'last-event-id': '42-a',
      accept: 'text/event-stream',
    });
  });

  it('is closed at the origin when its client disconnects, even if nothing is being written', async () => {
    await using gateway = await startGateway();
    const { port, origin } = gateway;
    await using client = open(port);
    await client.opened();
    client.leave();
    await origin.until(() => origin.streams[0]?.closed === true);
  });

  it('outlives the idle timeout and the response timeout', async () => {
    await using gateway = await startGateway({ timeout: '500ms' }, { keepAliveTimeout: '300ms' });
    const { port, origin } = gateway;
    await using client = open(port);
    await client.opened();
    // Both timeouts have expired once two idle connections, opened later and in sequence, have been closed.
    await using silent = new RawClient(port);
    await silent.untilEnd();
    await using silentToo = new RawClient(port);
    await silentToo.untilEnd();
    origin.streams[0]?.response.write('data: still here\n\n');
    await client.received('still here');
  });

  it('completes when its route, upstream and pipeline are swapped', async () => {
    await using gateway = await startGateway();
    const { port, origin, world } = gateway;
    await using client = open(port);
    await client.opened();
    const web = (swap: number): string =>
      manifest(
        server('web', port, [route('/', 'up', { setHeaders: { 'X-Swap': `${swap}` } })]),
        proxying('up', origin.port, { timeout: `${60 + swap}s` }),
      );
    for (let swap = 1; swap <= 3; swap++) {
      await world.write('web.yaml', web(swap));
      origin.streams[0]?.response.write(`data: after ${swap}\n\n`);
      await client.received(`after ${swap}`);
    }
    origin.streams[0]?.response.end();
    await client.over();
  });
});

describe('a stream of more than 4 MiB', () => {
  const bound = 4 * 1024 * 1024;
  /** Sends 64 KiB events, and returns whether the HTTP/1.1 client got the end of the stream. */
  const pour = async (gateway: Gateway): Promise<boolean> => {
    await using client = new RawClient(gateway.port).send(get('/'));
    await client.untilReceived('\r\n\r\n');
    const response = gateway.origin.streams[0]?.response;
    for (let sent = 0; sent <= bound; sent += 64 * 1024) response?.write(`data: ${'x'.repeat(64 * 1024)}\n\n`);
    response?.end('data: last\n\n');
    await client.until(({ received, closed, ended }) => received.endsWith('0\r\n\r\n') || closed || ended);
    return client.received.includes('data: last');
  };

  it('continues, unless the object sets a limit', async () => {
    await using unbounded = await startGateway();
    expect(await pour(unbounded)).toBe(true);
    await using bounded = await startGateway({ serverMaxBodySize: bound });
    expect(await pour(bounded)).toBe(false);
  });
});

describe('a long poll', () => {
  it.each(['ends', 'resets'] as const)('is cancelled at the origin when the client %s its connection', async (how) => {
    const left = Promise.withResolvers<void>();
    const port = await reservePort();
    await using origin = await startRawOrigin((connection) => {
      connection.onRequest(() => {});
      connection.socket.on('close', () => left.resolve());
      connection.socket.on('end', () => connection.end());
    });
    await using _world = await startWorld({
      manifests: { 'web.yaml': manifest(server('web', port, [route('/', 'up')]), proxying('up', origin.port)) },
    });
    await using client = new RawClient(port).send(get('/'));
    await origin.waitForRequests(1);
    if (how === 'resets') client.reset();
    else client.socket.destroy();
    await left.promise;
  });
});

describe('a thousand idle streams', () => {
  it('use little memory, get their events, and are released when their clients disconnect', async () => {
    await using gateway = await startGateway();
    const { port, origin } = gateway;
    const before = process.memoryUsage().rss;
    const raw = Array.from({ length: 500 }, () => new RawClient(port).send(get('/')));
    await Promise.all(raw.map((client) => client.untilReceived('\r\n\r\n')));
    const peers = Array.from({ length: 5 }, () => Http2Peer.client(port).hello());
    const ids = Array.from({ length: 100 }, (_, index) => 1 + 2 * index);
    for (const peer of peers) for (const id of ids) peer.headers(id, request);
    for (const peer of peers) await peer.until(() => ids.every((id) => peer.status(id) === 200));
    expect(origin.streams).toHaveLength(1000);
    // Clients, gateway and origin together.
    reportMeasurement('growth of memory in MiB', (process.memoryUsage().rss - before) / 2 ** 20, 200);
    for (const { response } of origin.streams) response.write('data: hello\n\n');
    await Promise.all(raw.map((client) => client.untilReceived('data: hello')));
    for (const peer of peers) await peer.until(() => ids.every((id) => peer.text(id).includes('data: hello')));
    for (const client of raw) client.socket.destroy();
    for (const peer of peers) peer.socket.destroy();
    await origin.until(() => origin.streams.every(({ closed }) => closed));
  });
});
