import { describe, expect, it } from 'vitest';
import { answer, type RawOrigin, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, ask, makeRequest, textBody } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';

/** Each response has the fields that `terms` returns for the number of requests on its connection. */
function startOrigin(terms: (served: number) => string): Promise<RawOrigin> {
  return startRawOrigin((connection) => {
    let served = 0;
    connection.onRequest(() => connection.send(answer('ok', `HTTP/1.1 200 OK${terms(++served)}`)));
  });
}

const post = () => makeRequest({ method: 'POST', body: textBody('x') });

describe('an idle connection whose server announces a keep-alive timeout', () => {
  it.each([
    ['Keep-Alive: timeout=5', 4000],
    ['Keep-Alive: max=100, Timeout="5"', 4000],
    ['Connection: keep-alive\r\nkeep-alive: timeout=75', 74_000],
    ['Keep-Alive: timeout=1', 500],
    ['Keep-Alive: timeout=0', 0],
    ['Keep-Alive: 5', 90_000],
    ['X: timeout=5', 90_000],
  ])('%s: accepts requests for less than %i ms', async (field, usableMs) => {
    await using origin = await startOrigin(() => `\r\n${field}`);
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port }));
    await ask(upstream, post());
    if (usableMs > 0) {
      upstreams.clock.advance(usableMs - 1);
      await ask(upstream, post());
      expect(origin.connections).toHaveLength(1);
    }
    upstreams.clock.advance(usableMs);
    expect((await ask(upstream, post())).text).toBe('ok');
    expect(origin.connections).toHaveLength(2);
    expect(upstream.stats()).toMatchObject({ open: 1, idle: 1 });
  });

  it('keeps its idle time under the next version of its upstream', async () => {
    await using origin = await startOrigin(() => '\r\nKeep-Alive: timeout=5');
    using upstreams = new TestUpstreams();
    const content = upstreamContentOf({ port: origin.port });
    const former = upstreams.create(content);
    await ask(former);
    upstreams.clock.advance(3000);
    const next = upstreams.create(content);
    next.inherit(former);
    former.dispose();
    expect(next.stats().idle).toBe(1);
    upstreams.clock.advance(3000);
    expect((await ask(next, post())).text).toBe('ok');
    expect(origin.connections).toHaveLength(2);
  });

  it('counts as idle while a slow client reads what its server has sent', async () => {
    await using origin = await startOrigin(() => '\r\nKeep-Alive: timeout=5');
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port }));
    const slow = new Answer(false);
    upstream.send(makeRequest(), slow);
    await slow.until(({ source }) => source !== null);
    upstreams.clock.advance(6000);
    slow.source?.start(slow);
    await slow.finished();
    expect((await ask(upstream, post())).text).toBe('ok');
    expect(origin.connections).toHaveLength(2);
  });
});

describe('idle connections whose server announces no timeout', () => {
  /** Responds to requests, and closes when the test tells it to. */
  async function place(upstreams: TestUpstreams) {
    const origin = await startOrigin(() => '');
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port }));
    const close = async (index: number): Promise<void> => {
      const { open } = upstream.stats();
      origin.connections[index]?.end();
      while (upstream.stats().open === open) await new Promise((resolve) => setImmediate(resolve));
    };
    const used = async (): Promise<number> => {
      const before = origin.connections.length;
      expect((await ask(upstream, post())).text).toBe('ok');
      return origin.connections.length - before;
    };
    return { origin, upstream, close, used };
  }

  it('are not used near the idle time at which the server closed an earlier connection', async () => {
    using upstreams = new TestUpstreams();
    const { origin, upstream, close, used } = await place(upstreams);
    await using _ = origin;
    expect(await used()).toBe(1);
    upstreams.clock.advance(5000);
    await close(0);
    expect(await used()).toBe(1);
    upstreams.clock.advance(3999);
    expect(await used()).toBe(0);
    upstreams.clock.advance(4000);
    expect(await used()).toBe(1);
    expect(upstream.stats()).toMatchObject({ open: 2, idle: 2 });
    await close(1);
    expect(await used()).toBe(0);
  });

  it.each([
    ['GET', null, '200'],
    ['PUT', 'x', '200'],
    ['POST', 'x', 'UpstreamReset'],
  ])(
    'give way to a fresh connection near that time, and a %s has the same outcome if that dies',
    async (method, text, outcome) => {
      await using origin = await startRawOrigin((connection) => {
        const dies = origin.connections.length === 3;
        connection.onRequest(() => (dies ? connection.reset() : connection.send(answer('ok'))));
      });
      using upstreams = new TestUpstreams();
      const upstream = upstreams.create(upstreamContentOf({ port: origin.port }));
      await ask(upstream);
      upstreams.clock.advance(10);
      origin.connections[0]?.end();
      while (upstream.stats().open > 0) await new Promise((resolve) => setImmediate(resolve));
      await ask(upstream);
      upstreams.clock.advance(8);
      const { status, failure } = await ask(upstream, { method, body: text === null ? null : textBody(text) });
      expect(failure?.code ?? `${status}`).toBe(outcome);
      expect(origin.connections).toHaveLength(method === 'POST' ? 3 : 4);
    },
  );

  it('are reused once a connection outlives that time, because the earlier close was a restart', async () => {
    using upstreams = new TestUpstreams();
    const { origin, close, used } = await place(upstreams);
    await using _ = origin;
    await used();
    upstreams.clock.advance(2000);
    await close(0);
    expect(await used()).toBe(1);
    upstreams.clock.advance(2000);
    expect(await used()).toBe(1);
    upstreams.clock.advance(2001);
    expect(await used()).toBe(0);
    upstreams.clock.advance(2000);
    expect(await used()).toBe(0);
  });

  it('do not affect the learned timeout if the gateway closed them itself', async () => {
    using upstreams = new TestUpstreams();
    const { origin, upstream, used } = await place(upstreams);
    await using _ = origin;
    await used();
    upstreams.clock.advance(90_000);
    expect(upstream.stats().open).toBe(0);
    expect(await used()).toBe(1);
    upstreams.clock.advance(89_999);
    expect(await used()).toBe(0);
  });
});

describe('a connection whose server announces a request limit', () => {
  it.each([
    ['states the whole', () => 3, 3],
    ['counts down', (served: number) => 3 - served, 2],
  ])('takes no more requests when the server %s', async (_, max, limit) => {
    await using origin = await startOrigin((served) => `\r\nKeep-Alive: timeout=5, max=${max(served)}`);
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port }));
    for (let i = 0; i < 2 * limit; i++) expect((await ask(upstream, post())).text).toBe('ok');
    expect(origin.connections).toHaveLength(2);
  });
});
