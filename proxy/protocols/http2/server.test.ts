import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { PushBody } from '#test/support/suites/memory-exchange.ts';
import { answer, startHttp1, type Http1Harness, type Http1Options } from '#test/support/harness/http1-harness.ts';
import { get, post, type Fields, type Http2Peer } from '#test/support/clients/http2-peer.ts';
import { errorCode, flag, frameType, setting } from './frames.ts';

let harness: Http1Harness;
const ok = { status: 200, reason: '', headers: new HeaderList() };

async function start(options: Http1Options = {}): Promise<void> {
  await harness?.[Symbol.asyncDispose]();
  harness = await startHttp1(options);
}

beforeEach(async () => {
  harness = await startHttp1();
});

afterEach(async () => {
  await harness[Symbol.asyncDispose]();
});

function but(name: string, value: string | null): Fields {
  const kept = get.filter(([each]) => each !== name);
  return value === null ? kept : [...kept.filter(([each]) => each.startsWith(':')), [name, value]];
}

describe('a request over HTTP/2', () => {
  it('reaches the handler with its fields in order; host comes from :authority', async () => {
    const client = harness
      .http2()
      .hello()
      .headers(1, [...get, ['x-b', '1'], ['x-a', '2'], ['x-b', '3']]);
    await client.untilDone(1);
    expect(client.status(1)).toBe(200);
    expect(harness.requests).toEqual(['GET / @a.test x-b=1 x-a=2 x-b=3']);
    expect(harness.exchanges[0]).toMatchObject({ version: '2', tunnel: null, body: null });
  });

  it('may have a non-ASCII path, because curl sends what was typed', async () => {
    const client = harness
      .http2()
      .hello()
      .headers(1, [[':path', '/\xc3\xbc'], ...but(':path', null)]);
    await client.untilDone(1);
    expect(harness.requests).toEqual(['GET /%C3%BC @a.test']);
  });

  it('gets a response with date and content-length', async () => {
    const client = harness.http2().hello().headers(1, get);
    await client.untilDone(1);
    const headers = client.heads.get(1)?.[0]?.headers;
    expect(headers?.get('content-length')).toBe('0');
    expect(headers?.get('date')).toMatch(/^\w{3}, \d\d \w{3} \d{4} .* GMT$/);
  });

  it('te-trailers-h2 (9113 8.2.2): te may only have the value trailers', async () => {
    const client = harness.http2().hello();
    client.headers(1, [...get, ['te', 'trailers']]).headers(3, [...get, ['te', 'gzip']]);
    await client.until(() => client.done(1) && client.resetCode(3) !== -1);
    expect([client.status(1), client.resetCode(3)]).toEqual([200, errorCode.protocolError]);
    expect(harness.requests).toEqual(['GET / @a.test']);
  });

  const malformed: [string, Fields][] = [
    ...['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade'].map(
      (name): [string, Fields] => [`the header ${name}`, [...get, [name, 'close']]],
    ),
    ['LF in a value', [...get, ['x', 'a\nb']]],
    ['CR in a value', [...get, ['x', 'a\rb']]],
    ['NUL in a value', [...get, ['x', 'a\0b']]],
    ['a space before a value', [...get, ['x', ' a']]],
    ['a tab after a value', [...get, ['x', 'a\t']]],
    ['a colon in a name', [...get, ['a:b', '1']]],
    ['upper case in a name', [...get, ['X-A', '1']]],
    ['a space in a name', [...get, ['x a', '1']]],
    ['a name of no length (CVE-2019-9516)', [...get, ['', '1']]],
    ['a name beyond ASCII', [...get, ['x\xe4', '1']]],
    ['an empty path', but(':path', '')],
    ['no :path', but(':path', null)],
    ['no :method', but(':method', null)],
    ['no :scheme', but(':scheme', null)],
    ['a second :path', [...get, [':path', '/b']]],
    [':status', [...get, [':status', '200']]],
    [':protocol', [[':method', 'CONNECT'], ...get.slice(1), [':protocol', 'websocket']]],
    ['a pseudo-field behind a regular one', [['x', '1'], ...get]],
    ['CONNECT with a path', [[':method', 'CONNECT'], ...get.slice(1)]],
    ['CONNECT without an authority', [[':method', 'CONNECT']]],
    ['content-length without DATA', [...post, ['content-length', '5']]],
    ['two content-lengths', [...post, ['content-length', '0'], ['content-length', '0']]],
    ['content-length that is no number', [...post, ['content-length', '+1']]],
  ];

  it.each(malformed)('%s: the stream is reset and nothing reaches the origin', async (_, fields) => {
    const client = harness.http2().hello().headers(1, fields);
    await client.until(() => client.resetCode(1) !== -1);
    expect(client.resetCode(1)).toBe(errorCode.protocolError);
    expect(harness.requests).toEqual([]);
    expect(harness.refused.map((cause) => cause.code)).toEqual(['BadRequest']);
    // The connection stays usable.
    await client.headers(3, get).untilDone(3);
    expect(client.status(3)).toBe(200);
  });

  const refused: [string, number, Fields][] = [
    ['a path without a slash', 400, but(':path', 'x')],
    ['a path with a space', 400, but(':path', '/a b')],
    ['a path with #', 400, but(':path', '/a#b')],
    ['an absolute URL as the path', 400, but(':path', 'http://a.test/')],
    ['a Host that differs from :authority', 400, [...get, ['host', 'b.test']]],
    ['two hosts', 400, [...but(':authority', null), ['host', 'a.test'], ['host', 'a.test']]],
    ['no authority at all', 400, but(':authority', null)],
    ['a user in :authority', 400, but(':authority', 'u@a')],
    ['an authority with a path', 400, but(':authority', 'a/b')],
    ['a space in the method', 400, [[':method', 'GET / HTTP/1.1'], ...get.slice(1)]],
    ['a URL as the scheme', 400, but(':scheme', 'http://x/?')],
    [
      'CONNECT',
      501,
      [
        [':method', 'CONNECT'],
        [':authority', 'a.test:443'],
      ],
    ],
    ['target-long', 414, but(':path', `/${'a'.repeat(20_000)}`)],
    ['an unknown expectation', 417, [...get, ['expect', 'x']]],
    ['hdr-many', 431, [...get, ...Array.from({ length: 101 }, (_, i): [string, string] => [`x-${i}`, '1'])]],
    ['hdr-large', 431, [...get, ...Array.from({ length: 90 }, (): [string, string] => ['x', 'a'.repeat(1000)])]],
  ];

  it.each(refused)('%s: gets %i, and nothing reaches the origin', async (_, status, fields) => {
    const client = await harness.http2().hello().headers(1, fields).untilDone(1);
    expect(client.status(1)).toBe(status);
    expect(harness.requests).toEqual([]);
    expect(harness.refused).toHaveLength(1);
    await client.headers(3, get).untilDone(3);
  });

  it('takes its authority from host when there is no :authority, and may have both if they agree', async () => {
    const client = harness.http2().hello();
    client.headers(1, [...but(':authority', null), ['host', 'b.test']]).headers(3, [...get, ['host', 'A.test']]);
    await client.until(() => client.done(1) && client.done(3));
    expect(harness.requests).toEqual(['GET / @b.test', 'GET / @a.test']);
  });

  it('joins split cookies into one field (RFC 9113 8.2.3)', async () => {
    const client = harness.http2().hello();
    await client.headers(1, [...get, ['cookie', 'a=1'], ['x', '1'], ['cookie', 'b=2'], ['cookie', 'c=3']]).untilDone(1);
    expect(harness.requests).toEqual(['GET / @a.test cookie=a=1; b=2; c=3 x=1']);
  });

  it('gets 100 Continue before it sends its body if it expects that', async () => {
    const client = harness.http2().hello();
    client.headers(1, [...post, ['content-length', '2'], ['expect', '100-continue']], 0);
    await client.until(() => client.heads.get(1)?.[0]?.status === 100);
    await client.data(1, 'ok', true).untilDone(1);
    expect([client.status(1), client.text(1)]).toEqual([200, 'ok']);
  });
});

describe('content-length against DATA (RFC 9113 8.1.1)', () => {
  it.each([
    ['too little', ['abc']],
    ['too much', ['abcde', 'fg']],
    ['too much in one', ['abcdefg']],
  ])('%s: causes a stream error and fails the body', async (_, parts) => {
    const client = harness
      .http2()
      .hello()
      .headers(1, [...post, ['content-length', '5']], 0);
    parts.forEach((part, i) => client.data(1, part, i === parts.length - 1));
    await client.until(() => client.resetCode(1) !== -1);
    expect(client.resetCode(1)).toBe(errorCode.protocolError);
    await harness.until(() => harness.outcomes.length === 1);
    expect(harness.bodies).toEqual(['error BadRequest']);
  });

  it('is also checked when trailers end the stream', async () => {
    const client = harness
      .http2()
      .hello()
      .headers(1, [...post, ['content-length', '5']], 0)
      .data(1, 'abc');
    client.headers(1, [['x-sum', '1']]);
    await client.until(() => client.resetCode(1) !== -1);
    await harness.until(() => harness.bodies.length === 1);
    expect(harness.bodies).toEqual(['error BadRequest']);
  });
});

describe('trailers', () => {
  it('lose their routing and framing fields in a request', async () => {
    let seen: HeaderList | null = null;
    await start({
      handler: (exchange) =>
        exchange.body?.start({
          chunk() {},
          end(trailers) {
            seen = trailers;
            answer(exchange, '');
          },
          error() {},
        }),
    });
    const client = harness.http2().hello().headers(1, post, 0).data(1, 'x');
    await client
      .headers(1, [
        ['x-sum', '1'],
        ['host', 'b'],
        ['content-length', '9'],
        ['authorization', 'x'],
      ])
      .untilDone(1);
    expect(seen).toMatchObject({ names: ['x-sum'], values: ['1'] });
  });

  it.each([
    ['a pseudo-header', [[':path', '/']], flag.endStream],
    ['trailers that do not end the stream', [['x', '1']], 0],
  ] as [string, Fields, number][])('%s: causes a stream error', async (_, fields, flags) => {
    const client = harness.http2().hello().headers(1, post, 0).data(1, 'x').headers(1, fields, flags);
    await client.until(() => client.resetCode(1) !== -1);
    expect(client.resetCode(1)).toBe(errorCode.protocolError);
  });

  it('are sent in a response, with or without a body', async () => {
    await start({
      handler(exchange) {
        const body = exchange.head.target === '/' ? Buffer.from('x') : Buffer.alloc(0);
        const push = new PushBody();
        exchange.respond(ok, push);
        if (body.length > 0) push.push(body);
        push.end(HeaderList.of(['grpc-status', '0'], ['Connection', 'x']));
      },
    });
    const client = harness.http2().hello().headers(1, get).headers(3, but(':path', '/empty'));
    await client.until(() => client.done(1) && client.done(3));
    for (const stream of [1, 3]) {
      expect(client.heads.get(stream)?.[1]?.headers).toMatchObject({ names: ['grpc-status'], values: ['0'] });
    }
    expect(client.text(1)).toBe('x');
  });
});

describe('a response', () => {
  it('is preceded by its interim responses', async () => {
    await start({
      handler(exchange) {
        exchange.inform(103, HeaderList.of(['Link', '</a>']));
        exchange.respond(ok, null);
      },
    });
    const client = harness.http2().hello().headers(1, get);
    await client.untilDone(1);
    expect(client.heads.get(1)?.map((head) => head.status)).toEqual([103, 200]);
  });

  it('omits connection-specific fields and the fields named in Connection', async () => {
    await start({
      handler(exchange) {
        const headers = HeaderList.of(['Connection', 'close, X-Hop'], ['X-Hop', '1'], ['Keep-Alive', '1'], ['X', '2']);
        headers.append('Transfer-Encoding', 'chunked');
        exchange.respond({ status: 200, reason: 'Fine', headers }, new BufferBody(Buffer.from('x')));
      },
    });
    const client = harness.http2().hello().headers(1, get);
    await client.untilDone(1);
    expect(client.heads.get(1)?.[0]?.headers.names).toEqual(['x', 'date', 'content-length']);
  });

  it.each([
    ['a line end in a value', HeaderList.of(['x', 'a\r\nb: c'])],
    ['no token as a name', HeaderList.of(['x y', 'a'])],
  ])('is replaced by 500 if it has %s, and the connection stays usable', async (_, headers) => {
    await start({
      handler(exchange) {
        const good = HeaderList.of(['server', 's'], ['via', 'v']);
        if (exchange.head.target === '/bad')
          for (const [i, name] of headers.names.entries()) good.append(name, headers.values[i] as string);
        exchange.respond({ status: 200, reason: '', headers: good }, null);
      },
    });
    const client = harness.http2().hello();
    let stream = 1;
    // Repeated fields enter the HPACK table along the way, and both sides must still agree on the table afterwards.
    for (const path of ['/', '/', '/', '/bad', '/', '/bad', '/', '/', '/']) {
      await client.headers(stream, but(':path', path)).untilDone(stream);
      expect(client.status(stream)).toBe(path === '/bad' ? 500 : 200);
      if (path === '/') expect(client.heads.get(stream)?.[0]?.headers.get('via')).toBe('v');
      stream += 2;
    }
  });

  it('splits a large head into several frames', async () => {
    const value = 'v'.repeat(15_000);
    await start({
      handler: (exchange) =>
        exchange.respond(
          { status: 200, reason: '', headers: HeaderList.of(['a', value], ['b', value], ['c', value]) },
          null,
        ),
    });
    const client = harness.http2().hello().headers(1, get);
    await client.until(() => client.status(1) === 200);
    expect(client.heads.get(1)?.[0]?.headers.get('c')).toBe(value);
    expect(client.of(frameType.continuation, 1)).toHaveLength(2);
    expect(Math.max(...client.frames.map((each) => each.payload.length))).toBeLessThanOrEqual(16_384);
  });

  it.each([
    [3, 'longer'],
    [20, 'shorter'],
  ])('is reset if its body does not have the declared length %i (%s)', async (length) => {
    await start({
      handler(exchange) {
        const body = new PushBody(length);
        exchange.respond(ok, body);
        body.push(Buffer.from('hello'));
        body.end();
      },
    });
    const client = harness.http2().hello().headers(1, get);
    await client.until(() => client.resetCode(1) !== -1);
    expect(client.resetCode(1)).toBe(errorCode.internalError);
    expect(client.done(1)).toBe(false);
  });
});

describe('resets (RFC 9113 7)', () => {
  it('reach the exchange when the client sends them, and later frames on the stream are ignored', async () => {
    const aborts: string[] = [];
    await start({
      handler: (exchange) => (exchange.onAbort = (cause) => aborts.push(`${cause.code} ${cause.message}`)),
    });
    const client = harness.http2().hello().headers(1, get);
    await harness.until(() => harness.requests.length === 1);
    client.reset(1).window(1, 10);
    await harness.until(() => harness.outcomes.length === 1);
    expect(aborts).toEqual(['ClientAbort the client reset the stream: CANCEL']);
    client.frame(frameType.ping, 0, 0, '12345678');
    await client.until(() => client.of(frameType.ping, 0).length === 1);
  });

  it('use CANCEL or INTERNAL_ERROR when the server sends them', async () => {
    await start({
      handler: (exchange) =>
        exchange.abort(new ProxyError(exchange.head.target === '/' ? 'UpstreamReset' : 'ClientAbort', '')),
    });
    const client = harness.http2().hello().headers(1, get).headers(3, but(':path', '/c'));
    await client.until(() => client.resetCode(3) !== -1);
    expect([client.resetCode(1), client.resetCode(3)]).toEqual([errorCode.internalError, errorCode.cancel]);
  });
});

describe('the end of a connection', () => {
  it('sends GOAWAY and lets requests in flight finish (RFC 9113 6.8)', async () => {
    await start({ handler: () => {} });
    const client = harness.http2().hello();
    for (let i = 0; i < 10; i++) client.headers(1 + 2 * i, get);
    await harness.until(() => harness.requests.length === 10);
    const drained = harness.listener.drain(0, 10_000);
    await client.until(() => client.goaway === errorCode.noError);
    expect(client.goawayStream).toBe(0x7fff_ffff);
    // The client sent this before it received the GOAWAY.
    client.headers(21, get);
    await harness.until(() => harness.requests.length === 11);
    // nghttp2 sends its queued requests after its PING acknowledgement.
    client.frame(frameType.ping, flag.ack, 0, 'draining').headers(23, get);
    await client.until(() => client.goawayStream !== 0x7fff_ffff);
    expect(client.goawayStream).toBe(23);
    client.headers(25, get);
    for (const exchange of harness.exchanges) answer(exchange, 'done');
    for (let i = 0; i <= 11; i++) await client.untilDone(1 + 2 * i);
    await client.untilOver();
    client.socket.end();
    await drained;
    expect(harness.requests).toHaveLength(12);
    expect(harness.outcomes.every((outcome) => outcome.error === null)).toBe(true);
  });

  it('resets requests in flight at the drain deadline, so that a partial response does not look complete', async () => {
    await start({
      handler: (exchange) => {
        if (exchange.head.method === 'GET') answer(exchange, 'done');
      },
    });
    const client = harness.http2().hello().headers(1, post).headers(3, get).headers(5, post);
    await client.untilDone(3);
    await harness.until(() => harness.requests.length === 3);
    const cut = harness.listener.drain(0, 100);
    await client.untilOver();
    expect([1, 3, 5].map((id) => client.resetCode(id))).toEqual([errorCode.internalError, -1, errorCode.internalError]);
    expect([client.error, client.goaway, client.goawayStream]).toEqual(['', 0, 5]);
    client.socket.end();
    expect(await cut).toEqual({ connections: 1, requests: 2, tunnels: 0 });
    expect(harness.outcomes.map(({ error }) => error?.code)).toEqual([undefined, 'ShuttingDown', 'ShuttingDown']);
  });

  it('comes at once in a drain when no request is in flight', async () => {
    const client = harness.http2().hello().headers(1, get);
    await client.untilDone(1);
    const drained = harness.listener.drain(0, 10_000);
    await client.until(() => client.goaway === 0);
    client.frame(frameType.ping, flag.ack, 0, 'draining');
    await client.untilOver();
    client.socket.end();
    await drained;
  });

  it('comes some time after a GOAWAY from the client, because queued requests may follow that frame', async () => {
    const client = harness.http2().hello().headers(1, get);
    await client.untilDone(1);
    client.frame(frameType.goaway, 0, 0, Buffer.alloc(8)).headers(3, get);
    await client.untilDone(3);
    await client.untilOver();
    expect([client.status(3), client.goaway, client.goawayStream]).toEqual([200, 0, 3]);
  });

  it('comes after one response on a port without keep-alive', async () => {
    await start({ content: { keepAlive: false } });
    const client = harness.http2().hello().headers(1, get);
    await client.untilDone(1);
    await client.untilOver();
    expect([client.goaway, client.goawayStream]).toEqual([0, 1]);
  });

  it('comes after the idle timeout', async () => {
    await start({ content: { keepAliveTimeout: 100 } });
    const client = harness.http2().hello();
    await client.untilOver();
    expect(client.goaway).toBe(0);
  });

  it('aborts requests in flight when the client disconnects', async () => {
    await start({ handler: () => {} });
    const client = harness.http2().hello().headers(1, get).headers(3, post, 0);
    await harness.until(() => harness.requests.length === 2);
    client.socket.end();
    await harness.until(() => harness.outcomes.length === 2);
    expect(harness.outcomes.map((outcome) => outcome.error?.code)).toEqual(['ClientAbort', 'ClientAbort']);
  });

  it('answers 408 when a body does not arrive', async () => {
    await start({ limits: { bodyTimeout: 50 } });
    const client: Http2Peer = harness.http2().hello().headers(1, post, 0);
    await client.until(() => client.resetCode(1) !== -1);
    expect([client.status(1), client.resetCode(1)]).toEqual([408, errorCode.noError]);
    expect(harness.outcomes).toMatchObject([{ status: 408, error: { code: 'RequestTimeout' } }]);
  });
});

describe('settings', () => {
  it('announce the limits of the listener', async () => {
    const client = harness.http2().hello();
    await client.until(() => client.of(frameType.settings, 0).length > 0);
    const { payload } = client.of(frameType.settings, 0)[0] as { payload: Buffer };
    const said: [number, number][] = [];
    for (let at = 0; at < payload.length; at += 6) said.push([payload.readUInt16BE(at), payload.readUInt32BE(at + 2)]);
    expect(Object.fromEntries(said)).toEqual({
      [setting.maxConcurrentStreams]: 100,
      [setting.initialWindowSize]: 256 * 1024,
      [setting.maxHeaderListSize]: 64 * 1024,
      [setting.noRfc7540Priorities]: 1,
    });
  });

  it('refuse streams over the limit, which the client may retry', async () => {
    await start({ handler: () => {}, http2: { maxStreams: 2 } });
    const client = harness.http2().hello().headers(1, get).headers(3, get).headers(5, get);
    await client.until(() => client.resetCode(5) !== -1);
    expect(client.resetCode(5)).toBe(errorCode.refusedStream);
    for (const exchange of harness.exchanges) answer(exchange, '');
    await client.untilDone(3);
    client.headers(7, get);
    await harness.until(() => harness.requests.length === 3);
  });
});
