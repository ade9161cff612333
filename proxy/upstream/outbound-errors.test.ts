import { createServer, type RequestListener } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { explained } from '#proxy/common/primitives/net/outbound-errors.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { listen } from '#test/support/ports.ts';

const { signal } = new AbortController();
const outbound = new Outbound(allowAll);

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  onTestFinished(() => server.close().closeAllConnections());
  const port = await listen(server);
  return `http://127.0.0.1:${port}/`;
}

it.each<[string, RequestListener]>([
  ['use the final URL', (_, response) => response.writeHead(301).end()],
  ['the credentials', (_, response) => response.writeHead(401).end()],
  ['closed the connection', ({ socket }) => socket.end('HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{')],
])('explains a bad response: %s', async (reason, listener) => {
  await expect(outbound.fetch({ url: await serve(listener), signal })).rejects.toThrow(reason);
});

it('explains a timeout and a port without TLS', async () => {
  const url = await serve(() => {});
  await expect(outbound.fetch({ url, signal: AbortSignal.timeout(20) })).rejects.toThrow('timed out');
  await expect(outbound.fetch({ url: url.replace('http', 'https'), signal })).rejects.toThrow('does not use TLS');
});

it('says how to trust a private CA', () => {
  const error = Object.assign(new Error('self-signed certificate; try running Node.js with --use-system-ca'), {
    code: 'DEPTH_ZERO_SELF_SIGNED_CERT',
  });
  expect(String(explained(error))).toMatch(
    /not trusted \(self-signed certificate\); name .* `SSL_CERT_FILE` \(chart: `extraCaCerts`\)$/,
  );
});

it('lists the failure of each address of a host', () => {
  expect(explained(new AggregateError([new Error('a'), new Error('b')]))).toHaveProperty('message', 'a, b');
});

it('sends a User-Agent and drops a byte order mark', async () => {
  const url = await serve(({ headers }, response) => response.end(`\uFEFF${headers['user-agent']}`));
  expect(await outbound.fetch({ url, signal })).toBe('easegress');
});

it('retries only lookups when an idle connection turns out to be closed', async () => {
  const used = new Set<unknown>();
  const url = await serve(({ socket }, response) => {
    if (used.has(socket)) socket.destroy();
    else response.end(String(used.add(socket).size));
  });
  expect([await outbound.fetch({ url, signal }), await outbound.fetch({ url, signal })]).toEqual(['1', '2']);
  await expect(outbound.ask({ url, body: 'once', signal })).rejects.toThrow('socket hang up');
});
