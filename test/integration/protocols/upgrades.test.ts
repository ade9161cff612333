// Tests all kinds of upgrades through the gateway. HTTP/2 has no upgrades, so WebSockets reach an HTTP/2 origin over
// HTTP/1.1, or are refused with a reason.

import { once } from 'node:events';
import { createSecureServer, type Http2SecureServer } from 'node:http2';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { startGateway } from '#test/support/gateway/http2-gateway.ts';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { base64 } from '#test/support/fixtures/tls-manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

const authority = testAuthority('origins');
const { certificate: cert, key } = authority.server('localhost', '127.0.0.1');
const mtls = { rootCertBase64: base64(authority.ca), serverName: 'localhost' };

let world: World;
let port = 0;
const rest = new AsyncDisposableStack();

/** Accepts both protocols, responds with the protocol of the request, and echoes WebSocket messages. */
async function startOrigin(): Promise<Http2SecureServer> {
  const origin = createSecureServer({ cert, key, allowHTTP1: true }, ({ httpVersion }, response) => {
    response.end(httpVersion);
  });
  const sockets = new WebSocketServer({ noServer: true });
  sockets.on('connection', (socket) => socket.on('message', (message) => socket.send(message)));
  origin.on('upgrade', (request, socket, head) => {
    sockets.handleUpgrade(request, socket, head, (accepted) => sockets.emit('connection', accepted));
  });
  await listen(origin);
  rest.defer(() => void origin.close());
  return origin;
}

beforeAll(async () => {
  port = await reservePort();
  const origin = await startOrigin();
  const servers = [{ url: `https://127.0.0.1:${(origin.address() as AddressInfo).port}` }];
  const paths = ['auto', 'http2'].map((protocol) => route(`/${protocol}`, protocol));
  const pipelines = ['auto', 'http2'].map((protocol) => proxying(protocol, 0, { servers, protocol }, { mtls }));
  world = rest.use(await startWorld({ manifests: { 'web.yaml': manifest(server('web', port, paths), ...pipelines) } }));
});

afterAll(() => rest.disposeAsync());

/** The server's reply to a WebSocket that sends `hello`, or the status with which it is refused. */
async function greet(path: string): Promise<string> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}${path}`);
  return new Promise((resolve, reject) => {
    socket.on('open', () => socket.send('hello'));
    socket.on('message', (message: Buffer) => {
      socket.close();
      resolve(message.toString());
    });
    socket.on('unexpected-response', (_, { statusCode }) => resolve(String(statusCode)));
    socket.on('error', reject);
  });
}

describe('a WebSocket to an origin that also speaks HTTP/2', () => {
  it('uses HTTP/1.1 with `protocol: auto`, while requests use HTTP/2', async () => {
    expect(await greet('/auto/first')).toBe('hello');
    expect((await world.get(port, '/auto')).body).toBe('2.0');
    expect(await greet('/auto/second')).toBe('hello');
  });

  it('is refused with `protocol: http2`, and the access log says what to change', async () => {
    expect((await world.get(port, '/http2')).body).toBe('2.0');
    expect(await greet('/http2/chat')).toBe('501');
    expect(await world.logged('/http2/chat')).toMatchObject({
      'error.type': 'UpgradeRefused',
      'error.message':
        'HTTP/2 does not support upgrades, and default/http2/proxy/pools[0] only uses HTTP/2; set its `protocol` to `auto` or `http1`',
    });
  });
});

const switching = 'HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n';

/** Switches protocols as soon as it has seen `after`, and echoes all further data in upper case. */
function switchAfter(after: string): (socket: Socket) => void {
  return (socket) => {
    let text = '';
    let switched = false;
    socket.on('data', (data) => {
      text += data.toString('latin1');
      const at = text.indexOf(after);
      if (!switched && at < 0) return;
      if (!switched) socket.write(switching);
      socket.write(text.slice(switched ? 0 : at + after.length).toUpperCase());
      text = '';
      switched = true;
    });
    socket.on('error', () => {});
  };
}

describe('a requested upgrade', () => {
  const exec = '{"Detach":false,"Tty":true}';
  const length = `Content-Length: ${exec.length}\r\n\r\n`;

  it.each([
    ['by kubectl exec, SPDY', 'POST', 'Content-Length: 0\r\n\r\n'],
    ['by docker attach', 'POST', '\r\n'],
    ['by docker exec', 'POST', `${length}${exec}`],
    ['with a chunked body', 'PUT', `Transfer-Encoding: chunked\r\n\r\n1b\r\n${exec}\r\n0\r\n\r\n`],
    ['with a method of its own', 'ATTACH', '\r\n'],
  ])('opens a tunnel: %s', async (_name, method, last) => {
    const after = last.includes(exec) ? last.slice(last.indexOf(exec)) : '\r\n\r\n';
    await using open = new AsyncDisposableStack();
    const origin = createServer(switchAfter(after));
    await listen(origin);
    open.defer(() => void origin.close());
    const { port: gateway } = await startGateway(open, { server: { port: (origin.address() as AddressInfo).port } });
    const head = `${method} /exec HTTP/1.1\r\nHost: a.test\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n`;
    await using client = new RawClient(gateway);
    client.send(`${head}${last}early `);
    await client.untilReceived('EARLY ');
    expect(client.received).toMatch(/^HTTP\/1\.1 101 UPGRADED\r\n[^]*\r\n\r\nEARLY $/);
    client.send('and late');
    await client.untilReceived('EARLY AND LATE');
  });

  it('waits for the end of the request if the server switches early', async () => {
    await using open = new AsyncDisposableStack();
    const origin = createServer(switchAfter('{'));
    await listen(origin);
    open.defer(() => void origin.close());
    const { port: gateway } = await startGateway(open, { server: { port: (origin.address() as AddressInfo).port } });
    await using client = new RawClient(gateway);
    client.send(`POST /exec HTTP/1.1\r\nHost: a.test\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n${length}{`);
    const [socket] = (await once(origin, 'connection')) as [Socket];
    while (socket.bytesWritten === 0) await once(socket, 'data');
    client.send(`${exec.slice(1)}hello`);
    await client.untilReceived('HELLO');
    expect(client.received).toMatch(/^HTTP\/1\.1 101 UPGRADED\r\n[^]*\r\n\r\n"DETACH":FALSE,"TTY":TRUE}HELLO$/);
  });

  it('is refused if the server switches to a different protocol', async () => {
    await using open = new AsyncDisposableStack();
    const origin = createServer(switchAfter('\r\n\r\n'));
    await listen(origin);
    open.defer(() => void origin.close());
    const { port: gateway } = await startGateway(open, { server: { port: (origin.address() as AddressInfo).port } });
    await using client = new RawClient(gateway);
    client.send('GET / HTTP/1.1\r\nHost: a.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
    await client.untilReceived('\r\n\r\n');
    expect(client.received).toMatch(/^HTTP\/1\.1 502 /);
  });
});
