// Tests fields that look hop-by-hop but are meant for the other end: Trailer, and Upgrade in a 426.

import { afterEach, describe, expect, it } from 'vitest';
import { startGateway } from '#test/support/gateway/http2-gateway.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import { get, Http2Peer } from '#test/support/clients/http2-peer.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { type RawOrigin, startRawOrigin } from '#test/support/servers/raw-origin.ts';

let open = new AsyncDisposableStack();
afterEach(async () => {
  await open.disposeAsync();
  open = new AsyncDisposableStack();
});

/** A gateway in front of an origin that responds to every request with this text. */
async function place(text: string): Promise<{ readonly port: number; readonly origin: RawOrigin }> {
  const origin = open.use(await startRawOrigin((connection) => connection.onRequest(() => connection.send(text))));
  const { port } = await startGateway(open, { server: { port: origin.port } });
  return { port, origin };
}

async function ask(port: number, text: string, end: string): Promise<string> {
  const client = open.use(new RawClient(port)).send(text);
  await client.untilReceived(end);
  return client.received;
}

describe('Trailer', () => {
  const chunked = 'Transfer-Encoding: chunked\r\nTrailer: X-Sum\r\n\r\n2\r\nok\r\n0\r\nX-Sum: 7\r\n\r\n';

  it('is forwarded both ways over HTTP/1.1, ahead of the trailers that it announces', async () => {
    const { port, origin } = await place(`HTTP/1.1 200 OK\r\n${chunked}`);
    const asked = `POST / HTTP/1.1\r\nHost: a.test\r\nTE: trailers\r\nConnection: TE\r\n${chunked}`;
    const text = await ask(port, asked, '\r\nX-Sum: 7\r\n\r\n');
    for (const message of [text, origin.requests[0]])
      expect(message).toMatch(/\r\nTrailer: X-Sum\r\n[^]*\r\n\r\n2\r\nok\r\n/);
  });

  it('is forwarded from HTTP/2 to HTTP/1.1 and back', async () => {
    const { port, origin } = await place(`HTTP/1.1 200 OK\r\n${chunked}`);
    const client = open.use(Http2Peer.client(port)).hello();
    await client.headers(1, [...get, ['trailer', 'x-sum']]).untilDone(1);
    expect(origin.requests[0]).toContain('\r\ntrailer: x-sum\r\n');
    expect(client.heads.get(1)?.map(({ headers }) => [headers.get('trailer'), headers.get('x-sum')])).toEqual([
      ['X-Sum', undefined],
      [undefined, '7'],
    ]);
  });

  it('is forwarded from HTTP/1.1 to HTTP/2 and back', async () => {
    const origin = open.use(await Http2Origin.start());
    const { port } = await startGateway(open, { server: { port: origin.port, protocol: 'http2' } });
    const client = open.use(new RawClient(port)).send(`POST / HTTP/1.1\r\nHost: a.test\r\n${chunked}`);
    const peer = await origin.request(0, 1);
    expect(peer.heads.get(1)?.[0]?.headers.get('trailer')).toBe('X-Sum');
    peer.headers(1, [
      [':status', '200'],
      ['trailer', 'x-sum'],
    ]);
    await client.untilReceived('\r\n\r\n');
    expect(client.received).toContain('\r\ntrailer: x-sum\r\n');
  });

  it('is dropped when Connection names it', async () => {
    const { port, origin } = await place(
      'HTTP/1.1 200 OK\r\nConnection: trailer\r\nTrailer: X-Sum\r\nContent-Length: 0\r\n\r\n',
    );
    const text = await ask(
      port,
      'GET / HTTP/1.1\r\nHost: a.test\r\nConnection: trailer\r\nTrailer: X\r\n\r\n',
      '\r\n\r\n',
    );
    for (const message of [text, origin.requests[0]]) expect(message).not.toMatch(/trailer/i);
  });
});

describe('Upgrade', () => {
  const fields = 'Upgrade: websocket, IRC/6.9\r\nContent-Length: 0\r\n\r\n';
  const request = 'GET / HTTP/1.1\r\nHost: a.test\r\n\r\n';

  it.each(['Connection: upgrade\r\n', 'Connection: close\r\n', 'Connection: close, Upgrade\r\n', ''])(
    'is forwarded in a 426 to tell the client what the origin requires, and Connection names it (%j)',
    async (connection) => {
      const { port } = await place(`HTTP/1.1 426 Upgrade Required\r\n${connection}${fields}`);
      const text = await ask(port, request, '\r\n\r\n');
      expect(text).toMatch(/^HTTP\/1.1 426 Upgrade Required\r\n/);
      expect(text.match(/^(upgrade|connection): .*/gim)).toEqual([
        'Upgrade: websocket, IRC/6.9',
        'Connection: upgrade',
      ]);
    },
  );

  it('is treated as hop-by-hop in any other response', async () => {
    const { port } = await place(`HTTP/1.1 200 OK\r\nConnection: upgrade\r\n${fields}`);
    expect(await ask(port, request, '\r\n\r\n')).not.toMatch(/upgrade/i);
  });

  it('is dropped from a 426 over HTTP/2, which has no such field', async () => {
    const { port } = await place(`HTTP/1.1 426 Upgrade Required\r\nConnection: upgrade\r\n${fields}`);
    const client = open.use(Http2Peer.client(port)).hello();
    await client.headers(1, get).untilDone(1);
    expect([client.status(1), client.heads.get(1)?.[0]?.headers.has('upgrade')]).toEqual([426, false]);
  });
});
