import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { webSocketProxy } from './filter.ts';

const rest = new AsyncDisposableStack();
let world: World;
let port = 0;
/** The close codes that the server received from clients. */
const closes: number[] = [];

/** Echoes messages. `N` requests a message of N bytes. */
async function startChat(): Promise<number> {
  const chat = new WebSocketServer({
    port: 0,
    host: '127.0.0.1',
    handleProtocols: (offered) => [...offered][0] ?? false,
  });
  chat.on('connection', (socket, { headers }) => {
    socket.on('message', (data: Buffer) => {
      const text = data.toString();
      socket.send(text === 'headers' ? JSON.stringify(headers) : /^\d+$/.test(text) ? 'y'.repeat(Number(text)) : text);
    });
    socket.on('close', (code) => closes.push(code));
  });
  await once(chat, 'listening');
  rest.defer(() => {
    chat.close();
  });
  return (chat.address() as AddressInfo).port;
}

beforeAll(async () => {
  port = await reservePort();
  const chat = await startChat();
  const unused = await reservePort();
  const proxying = (name: string, pool: object, url = `ws://127.0.0.1:${chat}`) =>
    pipeline(name, [{ name: 'chat', kind: 'WebSocketProxy', pools: [{ servers: [{ url }], ...pool }] }]);
  const paths = ['small', 'any', 'pages', 'open', 'down'].map((name) => route(`/${name}`, name));
  const pipelines = [
    proxying('small', { clientMaxMsgSize: 10, serverMaxMsgSize: 20 }),
    proxying('any', { clientMaxMsgSize: -1, serverMaxMsgSize: -1 }),
    proxying('pages', { originPatterns: ['*.shop.test', 'https://other.test'] }),
    proxying('open', { insecureSkipVerify: true }),
    proxying('down', {}, `http://127.0.0.1:${unused}`),
  ];
  const text = manifest(server('web', port, paths), ...pipelines);
  world = rest.use(await startWorld({ manifests: { 'web.yaml': text }, via: 'in-process' }));
});

afterAll(() => rest.disposeAsync());

/** The outcome for a WebSocket that sends `message`: `message`, `closed CODE` or `refused STATUS`. */
async function say(path: string, message: string, options: object = {}): Promise<string> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}${path}`, ['chat'], options);
  return new Promise((resolve, reject) => {
    socket.on('open', () => socket.send(message));
    socket.on('message', (data: Buffer) => {
      resolve(data.toString());
      socket.close(1000);
    });
    socket.on('close', (code) => resolve(`closed ${code}`));
    socket.on('unexpected-response', (_, { statusCode }) => resolve(`refused ${statusCode}`));
    socket.on('error', reject);
  });
}

describe('WebSocketProxy', () => {
  it('carries messages, and the sub-protocol', async () => {
    expect(await say('/small', 'hello')).toBe('hello');
    const headers = JSON.parse(await say('/any', 'headers')) as Record<string, string>;
    expect([headers['sec-websocket-protocol'], headers['x-forwarded-for']]).toEqual(['chat', '127.0.0.1']);
  });

  it('closes both sides of a WebSocket if a message is too long, and logs it', async () => {
    expect(await say('/small/long', 'x'.repeat(11))).toBe('closed 1009');
    expect(await say('/small?from=server', '21')).toBe('closed 1009');
    while (closes.filter((code) => code === 1009).length < 2) await new Promise(setImmediate);
    const line = await world.logged('/small/long');
    expect(JSON.stringify(line)).toContain('chat: a message of the client was longer than clientMaxMsgSize');
    expect((await world.metrics()).filter((metric) => /filter_events_total.*oversized/.test(metric))).toEqual([
      expect.stringMatching(/ 2$/),
    ]);
  });

  it('has no limit with -1', async () => {
    expect(await say('/any', '100000')).toHaveLength(100_000);
    expect(await say('/any', 'x'.repeat(100_000))).toHaveLength(100_000);
  });

  it.each([
    ['/pages', 'http://chat.shop.test', 'hello'],
    ['/pages', 'https://other.test', 'hello'],
    ['/pages', 'http://other.test', 'refused 403'],
    ['/pages', 'https://evil.test', 'refused 403'],
    ['/pages', 'null', 'refused 403'],
    ['/open', 'https://evil.test', 'hello'],
  ])('answers a page of %s from %s with %s', async (path, origin, expected) => {
    expect(await say(path, 'hello', { origin })).toBe(expected);
  });

  it('lets pages of the host itself connect', async () => {
    expect(await say('/pages', 'hello', { origin: `http://127.0.0.1:${port}` })).toBe('hello');
  });

  it('refuses a request that is not a handshake, and says why', async () => {
    expect((await world.get(port, '/open/plain')).status).toBe(400);
    expect(await world.logged('/open/plain')).toMatchObject({
      'error.message': 'filter chat: the request is not a WebSocket handshake of HTTP/1.1',
    });
  });

  it('responds with 503 if the server does not respond', async () => {
    expect(await say('/down', 'hello')).toBe('refused 503');
  });

  it.each([
    [{ servers: [{ url: 'h2c://a.test' }] }],
    [{ servers: [{ url: 'ftp://a.test' }] }],
    [{ originPatterns: ['[a'] }],
    [{ clientMaxMsgSize: -2 }],
  ])('refuses the pool %j', (pool) => {
    expect(webSocketProxy.schema.spec.safeParse({ pools: [pool] }).success).toBe(false);
  });
});
