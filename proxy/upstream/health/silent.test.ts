import { expect, it } from 'vitest';
import { startDeafPort } from '#test/support/servers/deaf-port.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, ask, makeRequest } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import type { UpstreamInstance } from '../upstream-instance.ts';

const connectMs = 10_000;

/** The bodies of `count` consecutive responses. */
async function texts(upstream: UpstreamInstance, count: number): Promise<string> {
  let all = '';
  for (let i = 0; i < count; i++) all += (await ask(upstream)).text;
  return all;
}

it('delays one request by ten seconds at an endpoint that accepts no connection, and tries that endpoint again later', async () => {
  const dead = await startDeafPort();
  await using rest = new AsyncDisposableStack();
  const alive = rest.use(
    await startRawOrigin((connection) => connection.onRequest(() => connection.send(answer('b')))),
  );
  using upstreams = new TestUpstreams();
  const upstream = upstreams.create(upstreamContentOf({ content: { endpoints: 'e' } }));
  const addresses = [dead.port, alive.port].map((port) => ({ ip: '127.0.0.1', port, ready: true, terminating: false }));
  upstream.setEndpoints({ scheme: 'http', addresses });

  const [first, later] = [new Answer(), new Answer()];
  upstream.send(makeRequest(), first);
  expect(await texts(upstream, 1)).toBe('b');
  upstreams.clock.advance(connectMs - 1);
  upstream.send(makeRequest(), later);
  upstreams.clock.advance(1);
  // The second request has waited for only a millisecond.
  expect([(await first.finished()).text, (await later.finished()).text]).toEqual(['b', 'b']);
  expect(await texts(upstream, 6)).toBe('bbbbbb');

  upstreams.clock.advance(5000);
  const probes = [new Answer(), new Answer(), new Answer(), new Answer()];
  for (const probe of probes) upstream.send(makeRequest(), probe);
  while (probes.filter(({ over }) => over).length < 3) await new Promise((resolve) => setImmediate(resolve));
  expect(upstream.stats().active).toBe(1);
  upstreams.clock.advance(connectMs);
  for (const probe of probes) expect((await probe.finished()).text).toBe('b');

  await dead[Symbol.asyncDispose]();
  rest.use(
    await startRawOrigin((connection) => connection.onRequest(() => connection.send(answer('a'))), { port: dead.port }),
  );
  expect(await texts(upstream, 4)).toBe('bbbb');
  upstreams.clock.advance(5000);
  expect(await texts(upstream, 4)).toMatch(/^(ab|ba){2}$/);
});
