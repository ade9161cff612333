import { describe, expect, it } from 'vitest';
import { lastStreamId } from '#proxy/protocols/http2/frames.ts';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { get as request, Http2Peer } from '#test/support/clients/http2-peer.ts';
import { manifest, mock, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { startWorld } from '#test/support/gateway/world.ts';

const switching = 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: test\r\n\r\nhello';

describe.each<0 | 2>([0, 2])('a proxy with %i data threads that drains', (threads) => {
  it('is not ready, finishes requests in flight, closes idle connections and accepts no new connections', async () => {
    const port = await reservePort();
    await using origin = await startRawOrigin(() => {});
    const web = manifest(
      server('web', port, [route('/slow', 'up'), route('/', 'a')]),
      mock('a', 'a'),
      proxying('up', origin.port),
    );
    await using world = await startWorld({ threads, manifests: { 'web.yaml': web } });
    await using idle = new KeptConnection(port);
    await idle.ask(get('/'));
    await using busy = new KeptConnection(port);
    busy.raw.send(get('/slow'));
    await origin.waitForConnections(1);
    const [connection] = origin.connections;
    await connection?.until(({ received }) => received.includes('\r\n\r\n'));

    const { runtime, admin } = world.proxy();
    const drained = runtime.drain(0, 20_000);
    expect((await fetch(`http://127.0.0.1:${admin.port}/readyz`)).status).toBe(503);
    await idle.raw.untilEnd();
    idle.raw.end();
    await expect(world.get(port, '/')).rejects.toThrow('ECONNREFUSED');
    connection?.send(answer('late'));
    const late = await busy.next();
    expect([late.body, late.headers.get('connection')]).toEqual(['late', ['close']]);
    busy.raw.end();
    await drained;
  });

  it.each([
    ['close', null],
    ['sigterm', 'shutting down'],
  ] as const)(
    'keeps accepting connections for the grace period, and is ready until %s',
    async (readyUntil, expected) => {
      const port = await reservePort();
      const web = manifest(server('web', port, [route('/', 'a')]), mock('a', 'a'));
      await using world = await startWorld({ threads, manifests: { 'web.yaml': web } });
      const { runtime } = world.proxy();
      // The grace period is longer than the time allowed for requests to finish, which only starts after it.
      const drained = runtime.drain(600, 400, readyUntil);
      expect([(await world.get(port, '/')).body, runtime.notReady()]).toEqual(['a', expected]);
      await drained;
      expect(runtime.notReady()).toBe('shutting down');
      await expect(world.get(port, '/')).rejects.toThrow('ECONNREFUSED');
    },
  );

  it('aborts whatever has not finished by the deadline', async () => {
    const port = await reservePort();
    await using origin = await startRawOrigin(() => {});
    const web = manifest(server('web', port, [route('/', 'up')]), proxying('up', origin.port));
    await using world = await startWorld({ threads, manifests: { 'web.yaml': web } });
    await using busy = new KeptConnection(port);
    busy.raw.send(get('/'));
    await origin.waitForConnections(1);
    await world.proxy().runtime.drain(0, 100);
    await busy.raw.until(({ closed }) => closed);
    await origin.connections[0]?.until(({ closed, ended }) => closed || ended);
  });

  it('reports at the end what it aborted', async () => {
    const port = await reservePort();
    const begun = 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\npart\r\n';
    await using origin = await startRawOrigin((connection) => connection.onRequest(() => connection.send(begun)));
    await using socket = await startRawOrigin((connection) => connection.onRequest(() => connection.send(switching)));
    const web = manifest(
      server('web', port, [route('/socket', 'socket'), route('/', 'up')]),
      proxying('up', origin.port),
      proxying('socket', socket.port),
    );
    await using world = await startWorld({ threads, manifests: { 'web.yaml': web } });
    await using busy = new KeptConnection(port);
    busy.raw.send(get('/'));
    await busy.raw.untilReceived('part');
    await using tunnel = new KeptConnection(port);
    tunnel.raw.send(get('/socket', 'a.test', 'Connection: Upgrade', 'Upgrade: test'));
    await tunnel.raw.untilReceived('hello');
    await using client = Http2Peer.client(port).hello();
    client.headers(1, request).headers(3, request);
    await client.until(() => client.text(1) === 'part' && client.text(3) === 'part');
    const drained = world.proxy().runtime.drain(0, 200);
    await client.untilOver();
    client.socket.end();
    await drained;
    expect([client.done(1), client.resetCode(1), client.resetCode(3), client.error]).toEqual([false, 2, 2, '']);
    const ends = world.logs.filter(({ message }) => message.startsWith('proxy has drained'));
    expect(ends.map(({ fields }) => fields)).toEqual([{ cutConnections: 3, cutRequests: 3, cutTunnels: 1 }]);
  });

  it('reports that it aborted nothing when everything finished in time', async () => {
    const port = await reservePort();
    const web = manifest(server('web', port, [route('/', 'a')]), mock('a', 'a'));
    await using world = await startWorld({ threads, manifests: { 'web.yaml': web } });
    expect((await world.get(port, '/')).body).toBe('a');
    await world.proxy().runtime.drain(0, 20_000);
    const ends = world.logs.filter(({ message }) => message === 'proxy has drained');
    expect(ends.map(({ fields }) => fields)).toEqual([{ cutConnections: 0, cutRequests: 0, cutTunnels: 0 }]);
  });
});

describe('a keep-alive connection to a draining proxy', () => {
  it('gets a response to every request sent before it closes, and the response announces the close', async () => {
    const port = await reservePort();
    const web = manifest(server('web', port, [route('/', 'a')]), mock('a', 'a'));
    await using world = await startWorld({ manifests: { 'web.yaml': web } });
    await using connection = new KeptConnection(port);
    await connection.ask(get('/'));
    const drained = world.proxy().runtime.drain(0, 20_000);
    for (;;) {
      const { status, body, headers } = await connection.ask(get('/'));
      expect([status, body]).toEqual([200, 'a']);
      if (headers.get('connection')?.[0] === 'close') break;
    }
    await connection.raw.untilEnd();
    connection.raw.end();
    await drained;
  });

  it('closes without a reset if a request races with the close, so that the client can retry elsewhere', async () => {
    const port = await reservePort();
    const web = manifest(server('web', port, [route('/', 'a')]), mock('a', 'a'));
    await using world = await startWorld({ manifests: { 'web.yaml': web } });
    await using connection = new KeptConnection(port);
    await connection.ask(get('/'));
    connection.raw.received = '';
    const drained = world.proxy().runtime.drain(0, 20_000);
    await connection.raw.untilEnd();
    connection.raw.send(get('/')).end();
    await connection.raw.until(({ closed }) => closed);
    expect([connection.raw.received, connection.raw.error]).toEqual(['', '']);
    await drained;
  });
});

describe('an HTTP/2 connection to a draining proxy', () => {
  it('accepts streams until the client has seen the GOAWAY, and none afterwards', async () => {
    const port = await reservePort();
    await using origin = await startRawOrigin(() => {});
    const web = manifest(
      server('web', port, [route('/slow', 'up'), route('/', 'a')]),
      mock('a', 'a'),
      proxying('up', origin.port),
    );
    await using world = await startWorld({ manifests: { 'web.yaml': web } });
    await using client = Http2Peer.client(port).hello();
    client.headers(1, [...request.filter(([name]) => name !== ':path'), [':path', '/slow']]);
    await origin.waitForConnections(1);
    const drained = world.proxy().runtime.drain(0, 20_000);
    await client.until(() => client.goawayStream === lastStreamId);
    client.headers(3, request);
    await client.untilDone(3);
    expect(client.text(3)).toBe('a');
    await client.until(() => client.goawayStream === 3);
    client.headers(5, request);
    await origin.connections[0]?.until(({ received }) => received.includes('\r\n\r\n'));
    origin.connections[0]?.send(answer('late'));
    await client.untilDone(1);
    await client.untilOver();
    expect([client.text(1), client.status(5), client.goaway]).toEqual(['late', 0, 0]);
    await drained;
  });
});

describe('a tunnel', () => {
  it('stays open until the drain deadline, and is then closed', async () => {
    const port = await reservePort();
    await using origin = await startRawOrigin((connection) => {
      void connection.until(({ received }) => received.includes('\r\n\r\n')).then(() => connection.send(switching));
    });
    const web = manifest(server('web', port, [route('/', 'up')]), proxying('up', origin.port));
    await using world = await startWorld({ manifests: { 'web.yaml': web } });
    await using tunnel = new KeptConnection(port);
    tunnel.raw.send(get('/', 'a.test', 'Connection: Upgrade', 'Upgrade: test'));
    await tunnel.raw.untilReceived('hello');
    const drained = world.proxy().runtime.drain(0, 1500);
    origin.connections[0]?.send('still open');
    await tunnel.raw.untilReceived('still open');
    await drained;
    await tunnel.raw.until(({ closed }) => closed);
  });
});

describe('connections over maxConnections', () => {
  it.each<0 | 2>([0, 2])('with %i data threads wait, and are served when a place is free', async (threads) => {
    const port = await reservePort();
    const web = manifest(server('web', port, [route('/', 'a')], { maxConnections: 2 }), mock('a', 'a'));
    await using _world = await startWorld({ threads, manifests: { 'web.yaml': web } });
    const first = [new KeptConnection(port), new KeptConnection(port)];
    for (const connection of first) expect((await connection.ask(get('/'))).body).toBe('a');
    await using third = new KeptConnection(port);
    third.raw.send(get('/'));
    for (const connection of first) expect((await connection.ask(get('/'))).body).toBe('a');
    expect(third.raw.received).toBe('');
    for (const connection of first) await connection[Symbol.asyncDispose]();
    expect((await third.next()).body).toBe('a');
  });
});

describe('a removed server', () => {
  it('finishes requests in flight, and refuses new connections after the grace period', async () => {
    const port = await reservePort();
    await using origin = await startRawOrigin(() => {});
    const web = manifest(server('web', port, [route('/', 'up')]), proxying('up', origin.port));
    await using world = await startWorld({ graceMs: 1500, manifests: { 'web.yaml': web } });
    await using busy = new KeptConnection(port);
    busy.raw.send(get('/'));
    await origin.waitForConnections(1);
    const [connection] = origin.connections;
    await connection?.until(({ received }) => received.includes('\r\n\r\n'));
    await world.remove('web.yaml');
    expect((await world.get(port, '/')).status).toBe(404);
    connection?.send(answer('late'));
    expect((await busy.next()).body).toBe('late');
    const refused = (): Promise<boolean> =>
      world.get(port, '/').then(
        () => false,
        (error: Error) => error.message.includes('ECONNREFUSED'),
      );
    while (!(await refused())) await new Promise((resolve) => setTimeout(resolve, 50));
  });

  it('keeps serving as before if it is restored within the grace period', async () => {
    const port = await reservePort();
    const web = manifest(server('web', port, [route('/', 'a')]), mock('a', 'a'));
    await using world = await startWorld({ graceMs: 60_000, manifests: { 'web.yaml': web } });
    for (let time = 0; time < 3; time++) {
      await world.remove('web.yaml');
      await world.write('web.yaml', web);
      await using connection = new KeptConnection(port);
      for (let n = 0; n < 3; n++) expect(await connection.ask(get('/'))).toMatchObject({ status: 200, body: 'a' });
    }
  });
});
