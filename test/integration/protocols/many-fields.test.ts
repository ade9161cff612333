// Tests responses with many fields, such as a logout that expires many cookies, between all HTTP versions. Both sides
// use raw bytes or frames.

import { afterEach, describe, expect, it } from 'vitest';
import { type Gateway, startGateway } from '#test/support/gateway/http2-gateway.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import { get, Http2Peer } from '#test/support/clients/http2-peer.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { startRawOrigin } from '#test/support/servers/raw-origin.ts';

let open = new AsyncDisposableStack();
afterEach(async () => {
  await open.disposeAsync();
  open = new AsyncDisposableStack();
});

const versions = ['1.1', '2'] as const;
type Version = (typeof versions)[number];

/** A typical cookie deletion. */
const cookie = `session-part=; Path=/; Expires=Thu, 01 Jan 1970 00:00:00 GMT; Max-Age=0; Secure; HttpOnly; SameSite=Lax`;

/** A gateway in front of an origin whose responses have this many fields. */
async function gatewayTo(version: Version, fields: number, max?: number): Promise<Gateway> {
  const content = max === undefined ? {} : { serverMaxHeaderFields: max };
  if (version === '2') {
    const list = Array.from({ length: fields }, () => ['set-cookie', cookie] as const);
    const origin = open.use(await Http2Origin.start());
    void origin.request(0, 1).then((peer) => peer.headers(1, [[':status', '200'], ...list]));
    return startGateway(open, { server: { port: origin.port, protocol: 'http2' }, content });
  }
  const text = `HTTP/1.1 200 OK\r\nContent-Length: 0\r\n${`Set-Cookie: ${cookie}\r\n`.repeat(fields - 1)}\r\n`;
  const origin = open.use(await startRawOrigin((connection) => connection.onRequest(() => connection.send(text))));
  return startGateway(open, { server: { port: origin.port }, content });
}

async function ask(version: Version, port: number): Promise<{ readonly status: number; readonly cookies: number }> {
  if (version === '2') {
    const peer = open.use(Http2Peer.client(port)).hello().headers(1, get);
    await peer.until(() => peer.status(1) !== 0);
    return { status: peer.status(1), cookies: peer.heads.get(1)?.[0]?.headers.getAll('set-cookie').length ?? 0 };
  }
  const client = open.use(new RawClient(port)).send('GET / HTTP/1.1\r\nHost: a.test\r\n\r\n');
  await client.untilReceived('\r\n\r\n');
  return { status: Number(client.received.slice(9, 12)), cookies: client.received.split(cookie).length - 1 };
}

describe.each(versions)('an HTTP/%s response', (to) => {
  it.each(versions)('reaches an HTTP/%s client with a thousand fields', async (from) => {
    const { port } = await gatewayTo(to, 1000);
    expect(await ask(from, port)).toEqual({ status: 200, cookies: to === '2' ? 1000 : 999 });
  });

  it('is refused with one field more, and the log names the setting', async () => {
    const { port, world } = await gatewayTo(to, 1001);
    expect((await ask('1.1', port)).status).toBe(502);
    await world.waitForRecords(1);
    expect([world.record.upstreams[0]?.error, world.record.errorDetail]).toEqual([
      'UpstreamProtocol',
      'more than 1000 header fields; raise `serverMaxHeaderFields` of the Proxy filter to allow more',
    ]);
  });

  it.each([
    [4000, 200],
    [3999, 502],
  ])('follows the limit of its Proxy filter: 4000 fields with a limit of %i give %i', async (max, status) => {
    const { port } = await gatewayTo(to, 4000, max);
    expect((await ask('1.1', port)).status).toBe(status);
  });
});
