import { networkInterfaces } from 'node:os';
import { createServer } from 'node:http';
import { describe, expect, it } from 'vitest';
import { listen } from '#proxy/common/process/http-server.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import { Answer, ask, makeRequest } from '#test/support/harness/upstream-call.ts';
import { startDeafPort } from '#test/support/servers/deaf-port.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';

const hasIpv6Loopback = Object.values(networkInterfaces())
  .flat()
  .some((each) => each?.address === '::1');
const origin = (text: string) => createServer((_, response) => response.setHeader('connection', 'close').end(text));

function upstreamOf(upstreams: TestUpstreams, port: number, addresses: string[]) {
  const upstream = upstreams.create(upstreamContentOf({ servers: [{ host: 'dual.test', port }] }));
  upstream.setResolved({ 'dual.test': addresses });
  return upstream;
}

// Only Linux has further IPv4 addresses on loopback.
describe.runIf(hasIpv6Loopback && process.platform === 'linux')('a name with both address families', () => {
  it('tries the other family before it has used up its attempts', async () => {
    await using server = origin('6');
    using upstreams = new TestUpstreams();
    const refusing = [2, 3, 4, 5, 6].map((last) => `127.0.0.${last}`);
    const upstream = upstreamOf(upstreams, await listen(server, { host: '::1', port: 0 }), [...refusing, '::1']);
    expect((await ask(upstream)).text).toBe('6');
  });

  it('leaves a silent family after a second, and remembers that when the addresses change', async () => {
    await using deaf = await startDeafPort();
    await using server = origin('6');
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, await listen(server, { host: '::1', port: deaf.port }), [
      '127.0.0.1',
      '::1',
    ]);
    const first = new Answer();
    upstream.send(makeRequest(), first);
    upstreams.clock.advance(1000);
    expect((await first.finished()).text).toBe('6');
    upstream.setResolved({ 'dual.test': ['127.0.0.1', '127.0.0.2', '::1'] });
    expect((await ask(upstream)).text).toBe('6');
  });

  it('spreads requests evenly over the family that works', async () => {
    await using servers = new AsyncDisposableStack();
    using upstreams = new TestUpstreams();
    const addresses = ['127.0.0.1', '127.0.0.2', '::1'];
    let port = 0;
    for (const [index, host] of addresses.entries())
      port = await listen(servers.use(origin(String(index))), { host, port });
    const upstream = upstreamOf(upstreams, port, addresses);
    let texts = '';
    for (let count = 0; count < 6; count++) texts += (await ask(upstream)).text;
    expect(texts).toBe('010101');
  });
});
