import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { brotliCompressSync, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { allowAll, clusterConnectPolicy, tenantConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { listen } from '#test/support/ports.ts';
import { nameCache } from './dns/name-cache.ts';
import { Outbound } from './outbound.ts';

let server: Server;
let port: number;
const asked: string[] = [];

/** By path, which is also the `Content-Encoding`. */
const compressed = new Map([
  ['/gzip', gzipSync('answer')],
  ['/GZIP', gzipSync('\uFEFFanswer')],
  ['/deflate', deflateSync('answer')],
  ['/br', brotliCompressSync('answer')],
  ['/zstd', zstdCompressSync('answer')],
  ['/x-gzip', gzipSync(Buffer.alloc(2 * 1024 * 1024))],
  ['/Gzip', Buffer.from('answer')],
]);

beforeAll(async () => {
  server = createServer((request, response) => {
    let body = '';
    request.on('data', (data: Buffer) => (body += data.toString()));
    request.on('end', () => {
      asked.push(`${request.method} ${request.url} ${body}`);
      const coded = compressed.get(request.url ?? '');
      if (request.url === '/moved') response.writeHead(302, { Location: '/' }).end();
      else if (coded !== undefined) response.writeHead(200, { 'Content-Encoding': request.url?.slice(1) }).end(coded);
      else response.end('answer');
    });
  });
  await listen(server);
  port = (server.address() as AddressInfo).port;
});

afterAll(() => {
  server.closeAllConnections();
  server.close();
});

describe('an outbound call of a filter', () => {
  const { signal } = new AbortController();
  const url = (host: string, path = '/'): string => `http://${host}:${port}${path}`;

  it('tells the cache of names whether it got a connection', async () => {
    using noted = vi.spyOn(nameCache, 'noteConnection');
    const outbound = new Outbound(allowAll);
    await outbound.fetch({ url: url('localhost'), signal });
    const closed = createServer();
    await listen(closed);
    const refusing = `http://localhost:${(closed.address() as AddressInfo).port}`;
    await closed[Symbol.asyncDispose]();
    await expect(outbound.fetch({ url: refusing, signal })).rejects.toThrow('ECONNREFUSED');
    await expect.poll(() => noted.mock.calls.map(([, hasFailed]) => hasFailed)).toEqual([false, true]);
  });

  it.each([
    { hasLeft: false, connections: 1 },
    { hasLeft: true, connections: 2 },
  ])('uses $connections connections for four calls if the name has left their address: $hasLeft', async (row) => {
    using _left = vi.spyOn(nameCache, 'hasLeft').mockImplementation((_, address) => row.hasLeft && address !== '');
    const outbound = new Outbound(allowAll);
    const connected = vi.fn<() => void>();
    server.on('connection', connected);
    for (let call = 0; call < 4; call++) await outbound.fetch({ url: url('localhost'), signal });
    server.off('connection', connected);
    expect(connected).toHaveBeenCalledTimes(row.connections);
  });

  it('goes to a name or an address', async () => {
    const outbound = new Outbound(allowAll);
    asked.length = 0;
    expect(await outbound.fetch({ url: url('localhost'), signal })).toBe('answer');
    expect(await outbound.fetch({ url: url('127.0.0.1', '/a'), body: 'b=c', signal })).toBe('answer');
    expect(asked).toEqual(['GET / ', 'POST /a b=c']);
  });

  it.each(['localhost', '127.0.0.1', '[::ffff:127.0.0.1]', '2130706433'])(
    'does not reach the node by the name %s',
    async (host) => {
      asked.length = 0;
      const call = new Outbound(clusterConnectPolicy()).fetch({ url: url(host), signal });
      await expect(call).rejects.toThrow(
        'is a forbidden address; use another one, or allow it with `--allow-upstreams`',
      );
      expect(asked).toEqual([]);
    },
  );

  it('reaches only the permitted hosts in the cluster for a tenant, whatever connections others have', async () => {
    const policy = tenantConnectPolicy(allowAll, { allowed: [], inside: ['127.0.0.0/8', '::1/128'] });
    const all = new Outbound(policy);
    const [granted, other] = [all.within(['localhost']), all.within(['elsewhere.test'])];
    expect(await granted.fetch({ url: url('localhost'), signal })).toBe('answer');
    asked.length = 0;
    await expect(granted.fetch({ url: url('127.0.0.1'), signal })).rejects.toThrow('is a forbidden address');
    await expect(other.fetch({ url: url('localhost'), signal })).rejects.toThrow('is a forbidden address');
    expect(asked).toEqual([]);
  });

  it('follows no redirect, because a redirect may lead anywhere', async () => {
    const call = new Outbound(allowAll).fetch({ url: url('127.0.0.1', '/moved'), signal });
    await expect(call).rejects.toThrow('the server responds with 302');
  });

  it.each(['gzip', 'GZIP', 'deflate', 'br', 'zstd'])('reads a response with the coding %s', async (coding) => {
    expect(await new Outbound(allowAll).read(url('127.0.0.1', `/${coding}`), signal)).toBe('answer');
  });

  it.each([
    ['/x-gzip', 'the response is longer than 1048576 bytes when decompressed'],
    ['/Gzip', 'the response is not valid Gzip'],
  ])('explains why it cannot decompress %s', async (path, message) => {
    await expect(new Outbound(allowAll).fetch({ url: url('127.0.0.1', path), signal })).rejects.toThrow(message);
  });

  it('ends when it is aborted', async () => {
    const call = new Outbound(allowAll).fetch({ url: url('127.0.0.1'), signal: AbortSignal.abort() });
    await expect(call).rejects.toThrow('aborted');
  });

  it('is shared by all concurrent readers of a URL, and does not depend on the timeout of any one reader', async () => {
    const outbound = new Outbound(allowAll);
    asked.length = 0;
    const impatient = new AbortController();
    const reading = [outbound.read(url('127.0.0.1'), impatient.signal), outbound.read(url('127.0.0.1'), signal)];
    impatient.abort();
    expect(await Promise.all(reading)).toEqual(['answer', 'answer']);
    expect(asked).toHaveLength(1);
    await outbound.read(url('127.0.0.1'), signal);
    expect(asked).toHaveLength(2);
  });
});
