import { once } from 'node:events';
import { createServer, request as ask, type Server } from 'node:http';
import { connect, createServer as createTcpServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { compileAllowed } from '#proxy/toolkit/pools/allowed-servers.ts';
import { simpleHttpProxy } from './filter.ts';

const rest = new AsyncDisposableStack();
let world: World;
let port = 0;
let site = 0;
let echo = 0;
let closed = 0;
/** The port of a server that is not in the list. */
let foreign = 0;

async function startServer(listener: Server | ReturnType<typeof createTcpServer>): Promise<number> {
  const port = await listen(listener);
  rest.defer(() => {
    listener.close();
  });
  return port;
}

const forward = (allow: string[], more: object = {}): object => ({
  name: 'out',
  kind: 'SimpleHTTPProxy',
  allow,
  ...more,
});

beforeAll(async () => {
  port = await reservePort();
  closed = await reservePort();
  foreign = await startServer(createTcpServer((socket) => socket.end('HTTP/1.1 200 OK\r\n\r\n')));
  site = await startServer(
    createServer(({ method, url, headers }, response) => response.end(JSON.stringify({ method, url, headers }))),
  );
  echo = await startServer(createTcpServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket)));
  const allow = [
    `127.0.0.1:${site}`,
    `localhost:${site}`,
    `127.0.0.1:${echo}`,
    `localhost:${echo}`,
    `127.0.0.1:${closed}`,
  ];
  const text = manifest(server('out', port, [route('/', 'out')]), pipeline('out', [forward(allow) as never]));
  world = rest.use(await startWorld({ manifests: { 'out.yaml': text }, via: 'in-process' }));
});

afterAll(() => rest.disposeAsync());

interface Answer {
  readonly status: number;
  readonly body: string;
}

/** Sends a request as clients do to a forward proxy. */
async function get(url: string, headers: Record<string, string> = {}, proxy = port): Promise<Answer> {
  const sent = ask({
    host: '127.0.0.1',
    port: proxy,
    path: url,
    headers: { Host: new URL(url).host, ...headers },
    agent: false,
  }).end();
  const [response] = (await once(sent, 'response')) as [import('node:http').IncomingMessage];
  return { status: response.statusCode ?? 0, body: await text(response) };
}

/** Returns the first line of the response, and the connection after it. */
async function tunnel(to: string): Promise<{ readonly line: string; readonly socket: Socket }> {
  const socket = connect(port, '127.0.0.1');
  rest.defer(() => {
    socket.destroy();
  });
  socket.write(`CONNECT ${to} HTTP/1.1\r\nHost: ${to}\r\n\r\n`);
  const [head] = (await once(socket, 'data')) as [Buffer];
  return { line: head.toString().split('\r\n')[0] ?? '', socket };
}

describe('SimpleHTTPProxy', () => {
  it.each(['127.0.0.1', 'localhost'])('sends requests to the server in their URL, by %s', async (host) => {
    const { status, body } = await get(`http://${host}:${site}/a?b=c`, {
      'Proxy-Authorization': 'Basic YTpi',
      'X-Own': '1',
    });
    const sent = JSON.parse(body) as { url: string; headers: Record<string, string> };
    expect([status, sent.url, sent.headers['host'], sent.headers['x-own']]).toEqual([
      200,
      '/a?b=c',
      `${host}:${site}`,
      '1',
    ]);
    // No information about the client is forwarded.
    expect(Object.keys(sent.headers).filter((name) => /forward|proxy|real-ip|request-id/.test(name))).toEqual([]);
  });

  it.each(['127.0.0.1', 'localhost'])('gives CONNECT a connection to its server, by %s', async (host) => {
    const { line, socket } = await tunnel(`${host}:${echo}`);
    expect(line).toMatch(/^HTTP\/1\.1 200 /);
    const large = 'x'.repeat(1_000_000);
    socket.end(large);
    expect((await text(socket)).length).toBe(large.length);
  });

  it('refuses other servers, and the log says why', async () => {
    expect(await get(`http://127.0.0.1:${foreign}/forbidden`)).toEqual({ status: 403, body: '' });
    expect(await world.logged('/forbidden')).toMatchObject({
      'error.message': `filter out: 127.0.0.1:${foreign} is not in \`allow\``,
    });
    expect((await tunnel(`127.0.0.1:${foreign}`)).line).toMatch(/ 403 /);
  });

  it('answers 503 if the server cannot be reached', async () => {
    expect((await get(`http://127.0.0.1:${closed}/`)).status).toBe(503);
    expect((await tunnel(`127.0.0.1:${closed}`)).line).toMatch(/ 503 /);
  });

  it.each(['example.com', '/', 'a b:443', 'a.test:99999'])('answers 400 to CONNECT %s', async (to) => {
    expect((await tunnel(to)).line).toMatch(/ 400 /);
  });

  it("refuses a pipeline without a list, and in a cluster the machine's own addresses", async () => {
    const own = await reservePort();
    const manifests = {
      'a.yaml': manifest(
        server('out', own, [route('/open', 'open'), route('/', 'out')]),
        pipeline('open', [forward([]) as never]),
        pipeline('out', [forward([`*:${echo}`]) as never]),
      ),
    };
    await using cluster = await startWorld({ manifests, via: 'in-process', flags: { 'restrict-upstreams': 'true' } });
    expect(cluster.findings('Pipeline open')).toEqual(['InvalidField spec.filters[0].allow']);
    expect((await cluster.ask(own, `CONNECT 127.0.0.1:${echo} HTTP/1.1\r\nHost: a\r\n\r\n`)).status).toBe(503);
    expect(
      (await cluster.ask(own, `GET http://127.0.0.1:${echo}/ HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`)).status,
    ).toBe(503);
  });
});

describe('the list of servers', () => {
  it.each([
    ['api.test', ['api.test:80', 'api.test:443', 'api.test.:443'], ['api.test:8443', 'x.api.test:443', 'apixtest:443']],
    ['*.API.test:8443', ['x.api.test:8443', 'x.y.api.test:8443'], ['api.test:8443', 'x.api.test:443']],
    ['10.0.0.0/8', ['10.1.2.3:80'], ['11.0.0.1:80', '10.0.0.1:22', '10.test:80']],
    ['192.0.2.1', ['192.0.2.1:443'], ['192.0.2.10:443']],
    ['[2001:db8::1]:99', ['2001:db8::1:99'], ['2001:db8::2:99']],
  ])('%s', (entry, yes, no) => {
    const allowed = compileAllowed([entry]);
    const test = (place: string): boolean | undefined => {
      const colon = place.lastIndexOf(':');
      return allowed?.(place.slice(0, colon), Number(place.slice(colon + 1)));
    };
    expect([yes.map(test), no.map(test)]).toEqual([yes.map(() => true), no.map(() => false)]);
  });

  it.each(['', 'a b', 'a/b', 'http://a.test', 'a.test:0', 'a.test:x', 'u@a.test', '[a]'])('refuses %j', (entry) => {
    expect(simpleHttpProxy.schema.spec.safeParse({ allow: [entry] }).success).toBe(false);
  });
});

describe('retryPolicy', () => {
  it('retries failed requests, follows edits of the policy, and may name an unknown policy', async () => {
    let attempts = 0;
    const failing = await startServer(createServer((_, response) => response.writeHead(503).end(String(++attempts))));
    await using own = await startWorld({ manifests: {}, via: 'in-process', threads: 1 });
    const ownPort = await reservePort();
    const counts: string[] = [];
    for (const [name, maxAttempts] of [
      ['again', 2],
      ['again', 3],
      ['other', 3],
    ] as const) {
      const filter = forward([`127.0.0.1:${failing}`], { retryPolicy: 'again' });
      const resilience = [{ name, kind: 'Retry', maxAttempts, waitDuration: '1ms' }];
      await own.write(
        'out.yaml',
        manifest(server('out', ownPort, [route('/', 'out')]), pipeline('out', [filter as never], { resilience })),
      );
      attempts = 0;
      counts.push((await get(`http://127.0.0.1:${failing}/`, {}, ownPort)).body);
    }
    expect(counts).toEqual(['2', '3', '1']);
  });
});
