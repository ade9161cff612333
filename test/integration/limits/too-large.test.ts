// A request over a limit gets the right status, an access log line that names the limit and its setting, and a count in
// the metrics, in every protocol. Other requests are still served.

import { existsSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { type Fields, get as fields, Http2Peer, post } from '#test/support/clients/http2-peer.ts';
import { manifest, mock, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { until } from '#test/support/until.ts';

let world: World;
let port = 0;
const rest = new AsyncDisposableStack();

beforeAll(async () => {
  port = await reservePort();
  const web = manifest(server('web', port, [route('/', 'ok')], { clientMaxBodySize: 1000 }), mock('ok', 'ok'));
  world = rest.use(await startWorld({ manifests: { 'web.yaml': web } }));
});

afterAll(() => rest.disposeAsync());

function lines(): string[] {
  return existsSync(world.accessLog()) ? readFileSync(world.accessLog(), 'utf8').split('\n').slice(0, -1) : [];
}

async function counted(code: string): Promise<number> {
  const line = (await world.metrics()).find((each) => each.startsWith(`easegress_http_errors_total{code="${code}"`));
  return Number(line?.split(' ').at(-1) ?? 0);
}

type Send = () => Promise<number>;

function http1(request: string): Send {
  return async () => {
    await using client = new RawClient(port).send(request);
    await client.untilReceived('\r\n\r\n');
    return Number(client.received.slice(9, 12));
  };
}

function http2(head: Fields, body = ''): Send {
  return async () => {
    await using client = Http2Peer.client(port).hello();
    if (body === '') client.headers(1, head);
    else client.headers(1, head, 0).data(1, body, true);
    await client.until(() => client.status(1) !== 0);
    return client.status(1);
  };
}

const cookies = (bytes: number): Fields => [
  ...fields,
  ...Array.from({ length: bytes / 4000 }, (_, i) => ['x-cookie', `${i}`.padEnd(4000, 'a')] as const),
];
const target = `/${'a'.repeat(17_000)}`;
const body = 'a'.repeat(1001);

interface Refusal {
  readonly status: number;
  readonly code: string;
  readonly message: string;
}

const head: Refusal = {
  status: 431,
  code: 'HeadersTooLarge',
  message:
    'header fields with more than 65536 bytes in total; raise `limits.headerFields` of the HTTPServer (chart: in `proxy.ports`), which allows 256 bytes per field',
};
const path: Refusal = {
  status: 414,
  code: 'UriTooLong',
  message:
    'request target with more than 16384 bytes; raise `limits.headerFields` of the HTTPServer (chart: in `proxy.ports`), which allows 64 bytes per field',
};
const size: Refusal = {
  status: 413,
  code: 'PayloadTooLarge',
  message: 'body with more than 1000 bytes; raise `clientMaxBodySize` of the HTTPServer or the path to allow more',
};

describe('a request over a limit gets its status, a log line that names the limit and its setting, and is counted:', () => {
  it.each<[string, Refusal, Send]>([
    ['a head of 70 KB, HTTP/1.1', head, http1(get('/', 'a.test', `X: ${'a'.repeat(70_000)}`))],
    ['a head of 72 KB, HTTP/2', head, http2(cookies(72_000))],
    ['a head of 200 KB, HTTP/2', head, http2(cookies(200_000))],
    ['a head of 1 MB, HTTP/2', head, http2(cookies(1_000_000))],
    ['a long target, HTTP/1.1', path, http1(get(target))],
    ['a long target, HTTP/2', path, http2(fields.map(([name, value]) => [name, name === ':path' ? target : value]))],
    ['a body, HTTP/1.1', size, http1(`POST / HTTP/1.1\r\nHost: a.test\r\nContent-Length: 1001\r\n\r\n${body}`)],
    ['a body, HTTP/2', size, http2([...post, ['content-length', '1001']], body)],
  ])('%s', async (_, { status, code, message }, send) => {
    const [before, already] = [lines().length, await counted(code)];
    expect(await send()).toBe(status);
    await until('the request is logged', () => lines().length > before);
    expect(JSON.parse(lines()[before] ?? '')).toMatchObject({
      'http.response.status_code': status,
      'error.type': code,
      'error.message': message,
    });
    expect(await counted(code)).toBe(already + 1);
    expect((await world.get(port, '/')).status).toBe(200);
    await until('the next request is logged', () => lines().length > before + 1);
    expect(lines()).toHaveLength(before + 2);
  });
});
