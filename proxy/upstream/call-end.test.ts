import { constants, createServer, type ServerHttp2Stream as Stream } from 'node:http2';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { repeatable } from '#proxy/protocols/exchange/repeatable-body.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import { Answer, makeRequest } from '#test/support/harness/upstream-call.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { listen } from '#test/support/ports.ts';
import { establishedStreamMs } from './call-end.ts';

const grpcHead = { ':status': 200, 'content-type': 'application/grpc' };
const inHead = (status: number) => (stream: Stream) =>
  stream.respond({ ...grpcHead, 'grpc-status': status }, { endStream: true });
const begin = (stream: Stream) => stream.respond(grpcHead, { waitForTrailers: true });
const finish = (stream: Stream, status: number) =>
  stream.once('wantTrailers', () => stream.sendTrailers({ 'grpc-status': status })).end();
const inTrailers = (status: number) => (stream: Stream) => (begin(stream), finish(stream, status));

const breaker = {
  window: 'calls',
  size: 2,
  minimum: 2,
  failureRate: 50,
  slowRate: 100,
  slowMs: 60_000,
  openMs: 60_000,
  trials: 1,
  trialMs: 0,
  codes: [],
};
const retry = { attempts: 2, wait: 0, growth: 1, jitter: 0, codes: [], anyMethod: true };

/** One gRPC server for each handler, behind one upstream. */
async function start(content: object, ...handlers: ((stream: Stream) => unknown)[]) {
  const stack = new AsyncDisposableStack();
  const streams: Stream[] = [];
  const servers = [];
  for (const index of handlers.keys()) {
    const server = createServer();
    server.on('session', (session) => stack.defer(() => session.destroy()));
    server.on('stream', (stream: Stream) => {
      streams.push(stream.on('error', () => {}));
      stream.resume().on('end', () => handlers[index]?.(stream));
    });
    const port = await listen(server);
    stack.defer(() => void server.close());
    servers.push({ port, protocol: 'http2' as const });
  }
  const upstreams = stack.use(new TestUpstreams());
  const upstream = upstreams.create(upstreamContentOf({ servers, content }));
  /** Resolves when the call has a response head or has failed. */
  async function open(change = {}) {
    const answer = new Answer();
    const headers = HeaderList.of(['content-type', 'application/grpc']);
    const body = repeatable(new BufferBody(Buffer.alloc(5)));
    answer.call = upstream.send(makeRequest({ method: 'POST', headers, body, ...change }), answer);
    while (answer.status === 0 && !answer.over) {
      await setImmediate();
      upstreams.clock.advance(0);
    }
    return answer;
  }
  async function call(change = {}) {
    const { failure, trailers, headers } = await (await open(change)).finished();
    return failure?.code ?? Number((trailers ?? headers).get('grpc-status'));
  }
  const { clock } = upstreams;
  return { clock, streams, handlers, open, call, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

describe.each([
  ['head', inHead],
  ['trailers', inTrailers],
])('a gRPC status in the %s', (_, ending) => {
  it.each([
    [14, [], true],
    [2, [], true],
    [2, [502, 503, 504], false],
    [14, [502, 503, 504], true],
    [12, [], false],
    [1, [], false],
  ])('of %i with the failure codes %j opens the circuit: %s', async (status, codes, opens) => {
    await using pool = await start({ breaker: { ...breaker, codes } }, ending(status));
    const ends = [await pool.call(), await pool.call(), await pool.call()];
    expect(ends).toEqual([status, status, opens ? 'CircuitOpen' : status]);
  });

  it('ejects its server', async () => {
    const outliers = { failures: 2, baseMs: 1000, maxMs: 1000, maxPercent: 50, codes: [] };
    await using pool = await start({ outliers }, ending(14), ending(0));
    const ends = [];
    for (let i = 0; i < 8; i++) ends.push(await pool.call());
    expect(ends).toEqual([14, 0, 14, 0, 0, 0, 0, 0]);
  });

  it("counts DEADLINE_EXCEEDED only if the client's own deadline is far away", async () => {
    await using pool = await start({ breaker }, ending(4));
    for (let i = 0; i < 4; i++) expect(await pool.call({ deadline: pool.clock.now() + 20 })).toBe(4);
    for (let i = 0; i < 2; i++) expect(await pool.call({ deadline: pool.clock.now() + 5000 })).toBe(4);
    expect(await pool.call()).toBe('CircuitOpen');
  });
});

describe('retries of a gRPC call', () => {
  it.each([
    ['UNAVAILABLE', inHead(14), retry, 0],
    ['UNAVAILABLE without `retryNonIdempotent`', inHead(14), { ...retry, anyMethod: undefined }, 14],
    ['UNAVAILABLE after the response has begun', inTrailers(14), retry, 14],
    ['INTERNAL', inHead(13), retry, 13],
    ['INTERNAL with the failure code 500', inHead(13), { ...retry, codes: [500] }, 0],
    ['a reset with CANCEL', (stream: Stream) => stream.close(constants.NGHTTP2_CANCEL), retry, 'UpstreamCancelled'],
  ])('after %s', async (_, first, policy, end) => {
    await using pool = await start({ retry: policy }, first, inTrailers(0));
    expect([await pool.call(), pool.streams.length]).toEqual([end, end === 0 ? 2 : 1]);
  });
});

describe('a gRPC stream', () => {
  it('counts for nothing if its client cancels it', async () => {
    await using pool = await start({ breaker }, begin);
    for (let i = 0; i < 3; i++) {
      const { call, status } = await pool.open();
      expect(status).toBe(200);
      call?.cancel(new ProxyError('ClientAbort', 'test'));
    }
  });

  it('has succeeded once it is established, however it ends', async () => {
    await using pool = await start({ breaker }, begin);
    const answers = [await pool.open(), await pool.open()];
    pool.clock.advance(establishedStreamMs);
    for (const stream of pool.streams) finish(stream, 14);
    for (const answer of answers) await answer.finished();
    expect((await pool.open()).status).toBe(200);
  });

  it('returns its trial permit with its head, and leaves the decision to the next call that ends', async () => {
    await using pool = await start({ breaker }, inHead(14));
    for (let i = 0; i < 2; i++) await pool.call();
    pool.clock.advance(breaker.openMs);
    pool.handlers[0] = begin;
    for (let i = 0; i < 3; i++) expect((await pool.open()).status).toBe(200);
    pool.handlers[0] = inTrailers(14);
    expect([await pool.call(), await pool.call()]).toEqual([14, 'CircuitOpen']);
  });
});
