import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { startEchoSocket } from '#test/support/servers/echo-socket.ts';
import { reportMeasurement } from '#test/support/full-run.ts';
import { manifest, mock, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { answer, startRawOrigin, type RawConnection, type RawOrigin } from '#test/support/servers/raw-origin.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// Tests tunnels: what passes through unchanged, how they end, and how long they last.

const mib = 1024 * 1024;
const upgrade = (...fields: readonly string[]): string =>
  get('/', 'a.test', 'Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13', ...fields);
const switching = (...fields: readonly string[]): string =>
  ['HTTP/1.1 101 Switching Protocols', 'Connection: Upgrade', 'Upgrade: websocket', ...fields, '', ''].join('\r\n');

/** One server on `port` that routes every path to `to`. */
function webTo(port: number, to: number): string {
  return manifest(server('web', port, [route('/', 'up')]), proxying('up', to));
}

interface Tunnel extends AsyncDisposable {
  readonly client: RawClient;
  readonly origin: RawConnection;
  readonly raw: RawOrigin;
  readonly world: World;
}

/** An open tunnel between two raw sockets. */
async function openTunnel(): Promise<Tunnel> {
  await using parts = new AsyncDisposableStack();
  const port = await reservePort();
  const raw = parts.use(await startRawOrigin((connection) => connection.onRequest(() => connection.send(switching()))));
  const world = parts.use(await startWorld({ manifests: { 'web.yaml': webTo(port, raw.port) } }));
  const client = parts.use(new RawClient(port)).send(upgrade());
  await client.untilReceived('\r\n\r\n');
  const origin = raw.connections[0];
  if (origin === undefined) throw new Error('no connection at the origin');
  const kept = parts.move();
  return { client, origin, raw, world, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

describe('a handshake', () => {
  it('is forwarded with its key, subprotocols and extensions unchanged, and so is the response', async () => {
    const port = await reservePort();
    const asked = [
      'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==',
      'Sec-WebSocket-Protocol: chat, superchat',
      'Sec-WebSocket-Protocol: x.v2',
      'Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits, x-mine; a="b,c"',
      'Origin: https://a.test',
    ];
    const given = [
      'Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=',
      'Sec-WebSocket-Protocol: superchat',
      'Sec-WebSocket-Extensions: x-mine; a="b,c"',
    ];
    await using origin = await startRawOrigin((connection) =>
      connection.onRequest(() => connection.send(switching(...given))),
    );
    await using _world = await startWorld({ manifests: { 'web.yaml': webTo(port, origin.port) } });
    await using client = new RawClient(port).send(upgrade(...asked));
    await client.untilReceived('\r\n\r\n');
    expect(client.received).toMatch(/^HTTP\/1\.1 101 /);
    for (const line of given) expect(client.received).toContain(`${line}\r\n`);
    for (const line of asked) expect(origin.requests[0]).toContain(`${line}\r\n`);
  });

  it.each([
    ['401 Unauthorized', 'not you'],
    ['500 Internal Server Error', 'broken'],
    ['200 OK', 'a page'],
  ])("gets the origin's %s response, and the connection continues in HTTP/1.1", async (status, body) => {
    const port = await reservePort();
    await using origin = await startRawOrigin((connection) =>
      connection.onRequest((request) =>
        connection.send(request.includes('Upgrade') ? answer(body, `HTTP/1.1 ${status}`) : answer('next')),
      ),
    );
    await using _world = await startWorld({ manifests: { 'web.yaml': webTo(port, origin.port) } });
    await using client = new KeptConnection(port);
    const refused = await client.ask(upgrade());
    expect([refused.head.slice(9), refused.body]).toEqual([expect.stringContaining(status), body]);
    expect((await client.ask(get('/'))).body).toBe('next');
  });

  it('works with a real server and client, including compression and subprotocols', async () => {
    const port = await reservePort();
    await using origin = await startEchoSocket({
      perMessageDeflate: { threshold: 0 },
      handleProtocols: (protocols) => [...protocols].at(-1) ?? false,
    });
    await using _world = await startWorld({ manifests: { 'web.yaml': webTo(port, origin.port) } });
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`, ['one', 'two']);
    await once(socket, 'open');
    expect([socket.protocol, socket.extensions]).toEqual(['two', expect.stringContaining('permessage-deflate')]);
    const echoed = once(socket, 'message');
    const text = 'again and again '.repeat(10_000);
    socket.send(text);
    expect(String((await echoed)[0])).toBe(text);
    socket.close();
    await once(socket, 'close');
  });
});

describe('a 64 MB message', () => {
  /** The number of bytes that `pour` could write while nobody was reading. */
  async function poured(socket: {
    write(data: Buffer): boolean;
    on(event: 'drain', fn: () => void): unknown;
  }): Promise<number> {
    const piece = Buffer.alloc(64 * 1024, 1);
    let taken = 0;
    const pour = (): void => {
      while (taken < 64 * mib && socket.write(piece)) taken += piece.length;
      taken += piece.length;
    };
    socket.on('drain', pour);
    pour();
    for (let last = -1, still = 0; still < 10;) {
      still = taken === last ? still + 1 : 0;
      last = taken;
      await sleep(30);
    }
    return taken;
  }

  it.each(['the client', 'the origin'])('is held back at its sender if %s does not read', async (reader) => {
    await using tunnel = await openTunnel();
    const { client, origin } = tunnel;
    const rss = process.memoryUsage().rss;
    const [from, to] = reader === 'the client' ? [origin.socket, client.socket] : [client.socket, origin.socket];
    to.removeAllListeners('data');
    to.pause();
    expect(await poured(from)).toBeLessThan(32 * mib);
    reportMeasurement('growth of memory in MiB', (process.memoryUsage().rss - rss) / mib, 48);
    let read = 0;
    const whole = Promise.withResolvers<void>();
    to.on('data', (data: Buffer) => {
      read += data.length;
      if (read >= 64 * mib) whole.resolve();
    });
    to.resume();
    await whole.promise;
  });
});

describe('a tunnel', () => {
  it('stays open in the other direction when the client half-closes', async () => {
    await using tunnel = await openTunnel();
    const { client, origin } = tunnel;
    client.send('last words').end();
    await origin.until(({ ended }) => ended);
    expect(origin.received).toMatch(/last words$/);
    origin.send('an answer');
    await client.untilReceived('an answer');
    origin.end('bye');
    await client.untilEnd();
    expect([client.received.endsWith('an answerbye'), client.error]).toEqual([true, '']);
  });

  it('stays open in the other direction when the origin half-closes', async () => {
    await using tunnel = await openTunnel();
    const { client, origin } = tunnel;
    origin.end('bye');
    await client.until(({ ended }) => ended);
    client.send('one more thing').end();
    await origin.until(({ ended }) => ended);
    expect(origin.received).toMatch(/one more thing$/);
  });

  it('forwards a reset from the client to the origin', async () => {
    await using tunnel = await openTunnel();
    const { client, origin } = tunnel;
    client.send('half of');
    await origin.until(({ received }) => received.endsWith('half of'));
    client.reset();
    await origin.until(({ closed }) => closed);
    expect(origin.error).toBe('ECONNRESET');
  });

  it('forwards a reset from the origin to the client', async () => {
    await using tunnel = await openTunnel();
    const { client, origin } = tunnel;
    origin.send('half of');
    await client.untilReceived('half of');
    origin.reset();
    await client.until(({ closed }) => closed);
    expect(client.error).toBe('ECONNRESET');
  });
});

describe('a WebSocket', () => {
  it('outlives the idle timeout of keep-alive connections', async () => {
    const port = await reservePort();
    await using origin = await startEchoSocket();
    const web = manifest(
      server('web', port, [route('/', 'up')], { keepAliveTimeout: '1s' }),
      proxying('up', origin.port),
    );
    await using _world = await startWorld({ manifests: { 'web.yaml': web } });
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`);
    await once(socket, 'open');
    // An idle connection shows when that timeout has expired.
    await using other = new RawClient(port);
    await other.untilEnd();
    const echoed = once(socket, 'message');
    socket.send('still here');
    expect(String((await echoed)[0])).toBe('still here');
    socket.terminate();
  });

  it('is closed with 1001 on both sides after --tunnel-idle without traffic, and is counted', async () => {
    const port = await reservePort();
    await using origin = await startEchoSocket();
    await using world = await startWorld({
      manifests: { 'web.yaml': webTo(port, origin.port) },
      flags: { 'tunnel-idle': '400ms' },
    });
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`);
    const [code] = (await once(socket, 'close')) as [number];
    await origin.until(() => origin.codes.length === 1);
    expect([code, origin.codes[0]]).toEqual([1001, 1001]);
    expect(await world.metrics()).toContain('easegress_tunnels_ended_total{reason="idle"} 1');
  });

  it('stays open for the drain period after its route is removed, and other WebSockets are unaffected', async () => {
    const port = await reservePort();
    await using origin = await startEchoSocket();
    const web = (...paths: readonly string[]): string =>
      manifest(
        server('web', port, [...paths.map((path) => route(path, 'up')), route('/x', 'x')]),
        proxying('up', origin.port),
        mock('x', 'x'),
      );
    await using world = await startWorld({
      manifests: { 'web.yaml': web('/kept', '/gone') },
      flags: { deadline: '3s', grace: '0ms' },
    });
    const kept = new WebSocket(`ws://127.0.0.1:${port}/kept`);
    const gone = new WebSocket(`ws://127.0.0.1:${port}/gone`);
    await Promise.all([once(kept, 'open'), once(gone, 'open')]);
    const closed = once(gone, 'close') as Promise<[number]>;
    await world.write('web.yaml', web('/kept'));
    expect((await world.get(port, '/gone')).status).toBe(404);
    const echoed = once(gone, 'message');
    gone.send('not yet');
    expect(String((await echoed)[0])).toBe('not yet');
    expect((await closed)[0]).toBe(1001);
    expect(kept.readyState).toBe(WebSocket.OPEN);
    expect(await world.metrics()).toContain('easegress_tunnels_ended_total{reason="route"} 1');
    kept.terminate();
  });

  it('is closed in the same way after its server is removed', async () => {
    const port = await reservePort();
    await using origin = await startEchoSocket();
    await using world = await startWorld({
      manifests: { 'web.yaml': webTo(port, origin.port) },
      flags: { deadline: '300ms', grace: '0ms' },
    });
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`);
    await once(socket, 'open');
    const closed = once(socket, 'close') as Promise<[number]>;
    await world.remove('web.yaml');
    expect((await closed)[0]).toBe(1001);
  });
});

describe.each<0 | 2>([0, 2])('100 WebSockets on %i data threads', (threads) => {
  it('survives, whichever of fifty swaps it was opened in, and gets 1001 before the drain deadline', async () => {
    const port = await reservePort();
    await using origin = await startEchoSocket();
    const web = (swap: number): string =>
      manifest(
        server('web', port, [route('/', 'up', { setHeaders: { 'X-Swap': `${swap}` } })]),
        proxying('up', origin.port, { timeout: `${60 + swap}s` }),
      );
    await using world = await startWorld({ threads, manifests: { 'web.yaml': web(0) } });
    const sockets: WebSocket[] = [];
    for (let swap = 1; swap <= 50; swap++) {
      const pair = [1, 2].map(() => new WebSocket(`ws://127.0.0.1:${port}/`));
      await Promise.all(pair.map((socket) => once(socket, 'open')));
      sockets.push(...pair);
      await world.write('web.yaml', web(swap));
    }
    const echoes = sockets.map(async (socket, index) => {
      const echoed = once(socket, 'message');
      socket.send(`message ${index}`);
      return String((await echoed)[0]);
    });
    expect(await Promise.all(echoes)).toEqual(sockets.map((_, index) => `message ${index}`));
    expect(origin.opened()).toBe(100);
    const codes = Promise.all(sockets.map(async (socket) => ((await once(socket, 'close')) as [number])[0]));
    await world.proxy().runtime.drain(0, 4_000);
    expect(new Set(await codes)).toEqual(new Set([1001]));
    await origin.until(() => origin.codes.length === 100);
    expect(new Set(origin.codes)).toEqual(new Set([1001]));
  });
});
