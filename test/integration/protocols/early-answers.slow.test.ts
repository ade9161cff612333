// Tests responses that arrive while the request is still being sent, through listener, route and Proxy filter. The
// outcome depends on when the kernel resets a connection, so these cases are repeated.

import { once } from 'node:events';
import {
  connect as connectHttp2,
  createServer as createHttp2Server,
  type ClientHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { afterEach, describe, expect, it } from 'vitest';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { parserLimits } from '#proxy/protocols/http/limits.ts';
import { MessageParser, parseEvent } from '#proxy/protocols/http1/parser.ts';
import { flag, frameType, setting } from '#proxy/protocols/http2/frames.ts';
import { fieldBlock, frame, number } from '#test/support/clients/http2-peer.ts';
import { type Gateway, startGateway } from '#test/support/gateway/http2-gateway.ts';
import { startHttp1 } from '#test/support/harness/http1-harness.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { startTls } from '#test/support/harness/tls-listener.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { listen } from '#test/support/ports.ts';

let open = new AsyncDisposableStack();
afterEach(async () => {
  await open.disposeAsync();
  open = new AsyncDisposableStack();
});

const megabyte = Buffer.alloc(1024 * 1024, 'X');

/**
 * Responds as soon as it has the request head, and closes while the rest of the request is still unread in the kernel.
 */
function refuse(answer: string): (socket: Socket) => void {
  return (socket) => {
    socket.setNoDelay(true);
    socket.once('data', () => {
      socket.write(answer);
      socket.destroy();
    });
    socket.on('error', () => {});
  };
}

type Scheme = 'http' | 'https';

async function gatewayTo(
  scheme: Scheme,
  serve: (socket: Socket) => void,
  protocol: 'http1' | 'http2' = 'http1',
): Promise<Gateway> {
  const authority = testAuthority('origin');
  const { certificate, key } = authority.server('127.0.0.1');
  const server: Server =
    scheme === 'http'
      ? createServer(serve)
      : createTlsServer({ cert: certificate, key, ALPNProtocols: ['h2', 'http/1.1'] }, serve);
  await listen(server);
  open.defer(() => new Promise((resolve) => server.close(() => resolve())));
  return startGateway(open, {
    server: { scheme, port: (server.address() as AddressInfo).port, protocol },
    content: { tls: { verify: true, ca: authority.ca, certificate: '', key: '' } },
    world: { paths: [{ clientMaxBodySize: -1 }] },
  });
}

/** Sends three megabytes regardless of what comes back, and then reads the response. */
async function upload(port: number, framing: 'length' | 'chunked'): Promise<string> {
  await using client = new RawClient(port);
  const chunked = framing === 'chunked';
  const field = chunked ? 'Transfer-Encoding: chunked' : `Content-Length: ${3 * megabyte.length}`;
  client.send(`POST / HTTP/1.1\r\nHost: a.test\r\n${field}\r\n\r\n`);
  for (let part = 0; part < 3; part++) {
    if (chunked) client.send(`${megabyte.length.toString(16)}\r\n`);
    client.send(megabyte);
    if (chunked) client.send('\r\n');
  }
  if (chunked) client.send('0\r\n\r\n');
  return await client.untilEnd();
}

async function upload2(session: ClientHttp2Session): Promise<string> {
  const stream = session.request({ ':method': 'POST', ':path': '/' });
  let text = '';
  let status = 0;
  stream.on('response', (headers) => (status = headers[':status'] ?? 0));
  stream.on('data', (data: Buffer) => (text += data.toString('latin1')));
  for (let part = 0; part < 3; part++) stream.write(megabyte);
  stream.end();
  await once(stream, 'close');
  return `${status} ${text}`;
}

const said = 'HTTP/1.1 413 Payload Too Large\r\nConnection: close\r\nContent-Length: 8\r\n\r\ntoo much';

describe('an origin that refuses an upload and closes without reading the rest', () => {
  it.each([
    ['http', 'length'],
    ['http', 'chunked'],
    ['https', 'length'],
    ['https', 'chunked'],
  ] as const)('gets its response to the client: %s, %s', async (scheme, framing) => {
    const { port, world } = await gatewayTo(scheme, refuse(said));
    for (let time = 0; time < 10; time++) {
      expect(await upload(port, framing)).toMatch(/^HTTP\/1\.1 413 Payload Too Large\r\n[^]*\r\n\r\ntoo much$/);
    }
    expect(new Set(world.records.map(({ error }) => error))).toEqual(new Set([null]));
  });

  it.each(['http', 'https'] as const)('gets its response to an HTTP/2 client: %s', async (scheme) => {
    const { port } = await gatewayTo(scheme, refuse(said));
    const session = connectHttp2(`http://127.0.0.1:${port}`, { maxSessionMemory: 1000 });
    open.defer(() => session.destroy());
    // Each upload takes a second to be reset, so they run concurrently. The second round shows that the connection
    // survives.
    for (let time = 0; time < 2; time++) {
      const answers = await Promise.all(Array.from({ length: 5 }, () => upload2(session)));
      expect(new Set(answers)).toEqual(new Set(['413 too much']));
    }
  });

  it('gets a close-delimited response to the client', async () => {
    const { port } = await gatewayTo('http', refuse('HTTP/1.0 403 Forbidden\r\n\r\nnot you'));
    for (let time = 0; time < 10; time++) {
      expect(await upload(port, 'length')).toMatch(/^HTTP\/1\.1 403 Forbidden\r\n[^]*\r\n7\r\nnot you\r\n0\r\n\r\n$/);
    }
  });

  it.each(['http', 'https'] as const)('gets its response to the client if it speaks HTTP/2: %s', async (scheme) => {
    const settings = Buffer.concat([Buffer.of(0, setting.initialWindowSize), number(8 * megabyte.length)]);
    const answer = Buffer.concat([
      frame(frameType.headers, flag.endHeaders, 1, fieldBlock([[':status', '413']])),
      frame(frameType.data, flag.endStream, 1, 'too much'),
    ]);
    const { port } = await gatewayTo(
      scheme,
      (socket) => {
        let bytes = 0;
        socket.setNoDelay(true);
        socket.write(frame(frameType.settings, 0, 0, settings));
        socket.write(frame(frameType.windowUpdate, 0, 0, number(8 * megabyte.length)));
        socket.on('error', () => {});
        socket.on('data', (data: Buffer) => {
          bytes += data.length;
          if (bytes < 1000) return;
          socket.write(answer);
          socket.destroy();
        });
      },
      'http2',
    );
    for (let time = 0; time < 10; time++) expect(await upload(port, 'length')).toMatch(/^HTTP\/1\.1 413 [^]*too much/);
  });

  it('leaves no connection behind', async () => {
    const { port, upstream } = await gatewayTo('http', refuse(said));
    for (let time = 0; time < 5; time++) await upload(port, 'length');
    expect(upstream.stats()).toMatchObject({ open: 0, active: 0 });
  });
});

describe('an origin that aborts in the middle of an upload', () => {
  it('does not have its truncated 200 response passed on as complete', async () => {
    const { port } = await gatewayTo('http', refuse('HTTP/1.1 200 OK\r\n\r\nthe first half'));
    for (let time = 0; time < 10; time++) {
      expect(await upload(port, 'length')).not.toMatch(/\r\n0\r\n\r\n$/);
    }
  });

  it.each(['at once', 'after it has ended its side'])('ends a tunnel, %s', async (when) => {
    const switching = 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: test\r\n\r\nhello';
    const { port, upstream } = await gatewayTo('http', (socket) => {
      socket.once('data', () => {
        socket.write(switching);
        if (when !== 'at once') socket.end();
        // Node cannot reset a connection after sending FIN, but the kernel resets it when data arrives after the close.
        socket.once('data', () => (when === 'at once' ? socket.resetAndDestroy() : socket.destroy()));
      });
      socket.on('error', () => {});
    });
    for (let time = 0; time < 10; time++) {
      await using client = new RawClient(port);
      client.send('GET / HTTP/1.1\r\nHost: a.test\r\nConnection: Upgrade\r\nUpgrade: test\r\n\r\n');
      await client.until(({ received, ended }) => received.endsWith('hello') && (when === 'at once' || ended));
      while (upstream.stats().open > 0) {
        client.send('more');
        await setImmediate();
      }
      if (when !== 'at once') continue;
      await client.until(({ closed }) => closed);
      expect(client.error).toMatch(/^(ECONNRESET|EPIPE)$/);
    }
    expect(upstream.stats().active).toBe(0);
  });
});

const whole = 3 * megabyte.length;

/**
 * Sends a successful response, or just its head, as soon as it has the request head. It then reads the whole upload.
 */
class GoodOrigin {
  /** The size of each completed upload, in bytes. */
  readonly uploads: number[] = [];
  private readonly answer: string;

  constructor(answer: string) {
    this.answer = answer;
  }

  readonly serve = (socket: Socket): void => {
    const parser = new MessageParser('request', parserLimits);
    let bytes = 0;
    socket.on('error', () => {});
    socket.on('data', (data: Buffer) => {
      for (let at = 0; ; at = parser.offset) {
        const event = parser.next(data, at);
        if (event === parseEvent.head) socket.write(this.answer);
        else if (event === parseEvent.chunk) bytes += parser.chunk.length;
        else if (event !== parseEvent.end) return;
        if (event !== parseEvent.end) continue;
        this.uploads.push(bytes);
        bytes = 0;
        if (!this.answer.endsWith('ok')) socket.write('ok');
        if (this.answer.includes('close')) socket.end();
      }
    });
  };
}

describe('a successful response that arrives before the upload has ended', () => {
  it.each([
    ['whole', 'Content-Length: 2\r\n\r\nok'],
    ['whole, before a close', 'Content-Length: 2\r\nConnection: close\r\n\r\nok'],
    ['begun, before a close', 'Content-Length: 2\r\nConnection: close\r\n\r\n'],
    ['begun, until the close', 'Connection: close\r\n\r\n'],
  ])('does not interrupt the upload: %s', async (_name, rest) => {
    const origin = new GoodOrigin(`HTTP/1.1 200 OK\r\n${rest}`);
    const { port, world } = await gatewayTo('http', origin.serve);
    await using client = new RawClient(port);
    for (let time = 1; time <= 3; time++) {
      client.received = '';
      client.send(`POST / HTTP/1.1\r\nHost: a.test\r\nContent-Length: ${whole}\r\n\r\n`);
      client.send(megabyte);
      await client.untilReceived(rest.endsWith('ok') ? 'ok' : '\r\n\r\n');
      client.send(megabyte).send(megabyte);
      await client.untilReceived('ok');
      await world.waitForRecords(time);
    }
    const session = connectHttp2(`http://127.0.0.1:${port}`, { maxSessionMemory: 1000 });
    open.defer(() => session.destroy());
    for (let time = 1; time <= 3; time++) expect(await upload2(session)).toBe('200 ok');
    await world.waitForRecords(6);
    while (origin.uploads.length < 6) await setImmediate();
    expect(origin.uploads).toEqual(world.records.map(() => whole));
    expect(world.records.map(({ status, error }) => `${status} ${error}`)).toEqual(world.records.map(() => '200 null'));
  });

  it('does not interrupt an upload to an HTTP/2 origin', async () => {
    const uploads: number[] = [];
    const server = createHttp2Server();
    server.on('stream', (stream: ServerHttp2Stream) => {
      let bytes = 0;
      stream.on('data', (data: Buffer) => (bytes += data.length));
      stream.on('end', () => uploads.push(bytes));
      stream.respond({ ':status': 200 });
      stream.end('ok');
    });
    await listen(server);
    open.defer(() => void server.close());
    const { port, world } = await startGateway(open, {
      server: { port: (server.address() as AddressInfo).port, protocol: 'http2' },
      world: { paths: [{ clientMaxBodySize: -1 }] },
    });
    await using client = new RawClient(port);
    client.send(`POST / HTTP/1.1\r\nHost: a.test\r\nContent-Length: ${3 * megabyte.length}\r\n\r\n`);
    await client.untilReceived('ok');
    client.send(megabyte).send(megabyte).send(megabyte);
    await world.waitForRecords(1);
    const session = connectHttp2(`http://127.0.0.1:${port}`, { maxSessionMemory: 1000 });
    open.defer(() => session.destroy());
    expect(await upload2(session)).toBe('200 ok');
    while (uploads.length < 2) await setImmediate();
    expect(uploads).toEqual([whole, whole]);
  });
});

describe('a refusal by the gateway itself', () => {
  const refusal = (exchange: Exchange): void => {
    exchange.respond({ status: 413, reason: '', headers: new HeaderList() }, new BufferBody(Buffer.from('too much')));
  };
  const certificates = { own: [testAuthority('gateway').server('a.test'), 'a.test'] } as const;

  async function place(scheme: Scheme): Promise<number> {
    const content = { keepAlive: false };
    const harness =
      scheme === 'http'
        ? await startHttp1({ handler: refusal, content })
        : await startTls(certificates, { defaultCertificate: 'own' }, { handler: refusal });
    open.use(harness);
    return harness.listener.port;
  }

  it.each(['http', 'https'] as const)(
    'waits for a client that sends everything before it reads: %s',
    async (scheme) => {
      const port = await place(scheme);
      for (let time = 0; time < 5; time++) {
        const to = { port, host: '127.0.0.1', rejectUnauthorized: false, allowHalfOpen: true };
        const socket = scheme === 'http' ? connect(to) : connectTls(to);
        open.defer(() => void socket.destroy());
        socket.write(`POST / HTTP/1.1\r\nHost: a.test\r\nContent-Length: ${whole}\r\n\r\n`);
        for (let part = 0; part < 3; part++) await new Promise((resolve) => socket.write(megabyte, resolve));
        let text = '';
        for await (const data of socket) text += String(data);
        expect(text).toMatch(/^HTTP\/1\.1 413 [^]*too much$/);
      }
    },
  );

  it.each(['http', 'https'] as const)('reaches a client that is uploading over HTTP/2: %s', async (scheme) => {
    const port = await place(scheme);
    const uploads = Array.from({ length: 5 }, async () => {
      const session = connectHttp2(`${scheme}://127.0.0.1:${port}`, {
        maxSessionMemory: 1000,
        rejectUnauthorized: false,
      });
      open.defer(() => session.destroy());
      expect(await upload2(session)).toBe('413 too much');
    });
    await Promise.all(uploads);
  });
});
