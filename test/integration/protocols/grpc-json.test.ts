// A pool with `grpcJson`: what it does with headers, deadlines, policies, edits, and servers that fail.

import { Client, credentials, Metadata, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { encodeField } from '#proxy/common/primitives/protobuf.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { shopDescriptors, ShopServer } from '#test/support/servers/grpc-shop.ts';
import { itTranslatesJson } from '#test/support/suites/grpc-json.ts';
import { until } from '#test/support/until.ts';

let shop: ShopServer;
beforeAll(async () => void (shop = await ShopServer.start()));
afterAll(() => shop[Symbol.dispose]());
beforeEach(() => {
  Object.assign(shop, { handler: null, reflectionError: null, questions: 0 });
  shop.calls.length = 0;
});

describe('the guides', () => void itTranslatesJson(() => shop.port));

describe('a pool', () => {
  let world: World;
  let port: number;
  let pipelines = 0;
  beforeAll(async () => {
    port = await reservePort();
    const manifests = { 'web.yaml': '', 'shop.binpb': shopDescriptors, 'orders.proto': 'syntax = "proto3";' };
    world = await startWorld({ manifests, via: 'in-process' });
  });
  afterAll(() => world[Symbol.asyncDispose]());

  /** A new name gives the pool new types and a new circuit breaker. */
  async function serve(pool: object = {}, more: Record<string, unknown> = {}, name = `p${++pipelines}`) {
    const pools = [{ servers: [{ url: `http://127.0.0.1:${shop.port}` }], grpcJson: {}, ...pool }];
    const { filters = [], ...spec } = more;
    const orders = pipeline(name, [{ name: 'orders', kind: 'Proxy', pools }, ...(filters as [])], spec);
    await world.write('web.yaml', manifest(server('web', port, [route('/', name)], { clientMaxBodySize: -1 }), orders));
    return name;
  }

  async function call(method: string, body: unknown = {}, { headers, ...init }: RequestInit = {}) {
    const response = await fetch(`http://127.0.0.1:${port}/shop.v1.Orders/${method}`, {
      method: 'POST',
      body: typeof body === 'string' ? body : JSON.stringify(body),
      headers: { 'content-type': 'application/json', ...(headers as object) },
      ...init,
    });
    return { status: response.status, headers: Object.fromEntries(response.headers), json: await response.json() };
  }

  const failWith = (code: status): void => void (shop.handler = (_, respond) => respond({ code }));
  const breaker = {
    resilience: [{ name: 'b', kind: 'CircuitBreaker', slidingWindowSize: 2, minimumNumberOfCalls: 2 }],
  };

  it.each([
    ['YQ', ['a']],
    ['YQ==', ['a']],
    ['YR, Yg==', ['a', 'b']],
    ['!!', null],
    ['-_8', null],
    ['YQ,a', null],
  ])('only sends the binary metadata %j if it is base64', async (value, expected) => {
    await serve();
    const { status: code, json } = await call('Echo', {}, { headers: { 'X-Key-Bin': value, 'X-Cabin': '!!' } });
    const received = shop.calls.map(({ metadata }) => metadata.get('x-key-bin').map(String));
    expect([code, received]).toEqual(expected === null ? [400, []] : [200, [expected]]);
    expect(JSON.stringify(json).includes('must be in base64')).toBe(expected === null);
  });

  it('turns headers into metadata and back, and sends the shorter timeout', async () => {
    await serve({ timeout: '100s' });
    shop.handler = (sent, respond) => {
      sent.sendMetadata(Metadata.fromHttp2Headers({ 'x-shard': '3' }));
      respond(null, Buffer.alloc(0), Metadata.fromHttp2Headers({ 'x-cost': '9' }));
    };
    const { headers } = await call('Echo', '', { headers: { 'x-tenant': 'north', 'grpc-encoding': 'gzip' } });
    await call('Echo', {}, { headers: { 'connect-timeout-ms': '50000' } });
    expect(headers).toMatchObject({ 'x-shard': '3', 'trailer-x-cost': '9' });
    expect(Object.keys(headers).join()).not.toContain('grpc');
    expect(shop.calls[0]?.metadata.get('x-tenant')).toEqual(['north']);
    expect(shop.calls.map((one) => Math.ceil((Number(one.getDeadline()) - Date.now()) / 50_001))).toEqual([2, 1]);
  });

  it.each([
    ['the timeout of the pool', { timeout: '50ms' }, {}],
    ["the client's timeout", {}, { 'connect-timeout-ms': '50' }],
  ])('ends a response that stalls after its headers at %s', async (_, pool, headers) => {
    await serve({ ...pool, grpcJson: { descriptors: shopDescriptors.toString('base64') } });
    shop.handler = (sent) => sent.sendMetadata(new Metadata());
    expect(await call('Echo', {}, { headers })).toMatchObject({ status: 504, json: { code: 'deadline_exceeded' } });
  });

  it('shows a detail of an error as JSON too, if reflection has its type', async () => {
    await serve();
    const detail = (type: string) => encodeField(3, encodeField(1, `a/${type}`), encodeField(2, encodeField(1, 'Hi')));
    const metadata = new Metadata();
    metadata.set('grpc-status-details-bin', Buffer.concat([detail('shop.gifts.Gift'), detail('no.Such')]));
    shop.handler = (_, respond) => respond({ code: status.ABORTED, details: 'no', metadata });
    const details = [
      { type: 'shop.gifts.Gift', value: 'CgJIaQ', debug: { cardText: 'Hi' } },
      { type: 'no.Such', value: 'CgJIaQ' },
    ];
    // The first errors do not wait long for the look-up.
    const body = async () => (await call('Echo')).json;
    await expect.poll(body, { timeout: 30_000 }).toEqual({ code: 'aborted', message: 'no', details });
  });

  it('cancels the call when the client leaves', async () => {
    await serve();
    const leave = new AbortController();
    shop.handler = () => leave.abort();
    await expect(call('Echo', {}, { signal: leave.signal })).rejects.toThrow('aborted');
    await until('the server learns it', () => shop.calls[0]?.cancelled === true);
  });

  it('retries UNAVAILABLE with the same message', async () => {
    const resilience = [{ name: 'r', kind: 'Retry', waitDuration: '1ms', retryNonIdempotent: true }];
    await serve({ retryPolicy: 'r' }, { resilience });
    shop.handler = ({ request }, respond) =>
      respond(shop.calls.length === 1 ? { code: status.UNAVAILABLE } : null, request);
    expect(await call('Echo', { orderId: 3 })).toMatchObject({ status: 200, json: { orderId: '3' } });
  });

  it('opens the circuit for INTERNAL, but not for UNIMPLEMENTED, which the log also names', async () => {
    await serve({ circuitBreakerPolicy: 'b' }, breaker);
    failWith(status.UNIMPLEMENTED);
    for (let n = 0; n < 3; n++) expect(await call('Wrap')).toMatchObject({ status: 501 });
    expect(await world.logged('/shop.v1.Orders/Wrap')).toMatchObject({ 'easegress.grpc_status': 12 });
    failWith(status.INTERNAL);
    expect(await call('Echo')).toMatchObject({ status: 500, json: { code: 'internal' } });
    await call('Echo');
    expect(await call('Echo')).toMatchObject({ status: 503, json: { code: 'unavailable' } });
  });

  it('keeps its types through an edit while reflection fails, and no policy counts the look-ups', async () => {
    const pool = { circuitBreakerPolicy: 'b', maxConcurrentRequests: 1 };
    const name = await serve(pool, breaker);
    await call('Echo');
    shop.reflectionError = status.UNAVAILABLE;
    for (const timeout of ['91s', '92s']) {
      await serve({ ...pool, timeout, spanName: timeout }, breaker, name);
      expect(await call('Echo', { orderId: 1 })).toMatchObject({ status: 200 });
    }
  });

  it.each([status.UNIMPLEMENTED, status.UNAUTHENTICATED])(
    'names `descriptors` if reflection gives %i',
    async (code) => {
      await serve();
      shop.reflectionError = code;
      expect(await call('Echo')).toMatchObject({
        status: 502,
        json: { message: expect.stringContaining('descriptors') },
      });
    },
  );

  it('takes its types from a descriptor set', async () => {
    await serve({ grpcJson: { descriptors: { valueFrom: { file: 'shop.binpb' } } } });
    expect(await call('Wrap')).toMatchObject({ status: 200, json: { extra: { cardText: 'Enjoy' } } });
    expect(await call('New')).toMatchObject({ status: 404, json: { message: expect.stringContaining('descriptors') } });
    expect(shop.questions).toBe(0);
  });

  it('asks the standby for the types if no server can be reached', async () => {
    const standby = { servers: [{ url: `http://127.0.0.1:${shop.port}` }] };
    await serve({ servers: [{ url: `http://127.0.0.1:${await reservePort()}` }], standby });
    expect(await call('Get', { orderId: 7 })).toMatchObject({ status: 200 });
  });

  describe('that gets a wrong request', () => {
    beforeAll(async () => {
      await serve();
    });

    it.each<[string, unknown, RequestInit, number]>([
      ['a GET', {}, { method: 'GET', body: null }, 405],
      ['a form', {}, { headers: { 'content-type': 'text/plain' } }, 415],
      ['gzip', {}, { headers: { 'content-encoding': 'gzip' } }, 415],
      ['an invalid timeout', {}, { headers: { 'connect-timeout-ms': '1s' } }, 400],
      ['invalid JSON', '{', {}, 400],
      ['a large body', { customerName: 'x'.repeat(4 << 20) }, {}, 413],
    ])('refuses %s without a call', async (_, body, init, expected) => {
      expect(await call('Echo', body, init)).toMatchObject({ status: expected, json: { message: expect.any(String) } });
      expect(shop.calls).toEqual([]);
    });
  });

  it("logs a step's wrong field without its value, and takes a wrong method for its own failure", async () => {
    const request = { method: 'POST', path: '/shop.v1.Orders/{{ base .req.URL.Path }}', body: { orderId: 'private' } };
    await serve({}, { flow: [{ filter: 'orders', namespace: 'order', request }] });
    expect([(await call('step/Echo')).status, (await call('step/Eco')).status]).toEqual([400, 502]);
    const line = JSON.stringify(await world.logged('/shop.v1.Orders/step/Echo'));
    expect(line).toMatch(/orderId.* must be of the type int64/);
    expect(line).not.toContain('private');
  });

  it.each([
    [{ grpcJson: null }, {}, 'write `grpcJson: {}`'],
    [{ protocol: 'http1' }, {}, '`grpcJson` needs HTTP/2'],
    [{ grpcJson: { descriptors: { valueFrom: { file: 'orders.proto' } } } }, {}, 'is not a descriptor set'],
    [{}, { flow: [{ filter: 'orders', namespace: 'order', request: { path: '/a.B/C' } }] }, 'which takes no GET'],
  ])('reports the mistake in %j %j', async (pool, more, expected) => {
    const name = await serve(pool, more);
    expect(JSON.stringify(world.status(`Pipeline ${name}`))).toContain(expected);
  });

  it('refuses a response that is too large or not of its type', async () => {
    await serve({ serverMaxBodySize: 100 });
    expect(await call('Echo', { customerName: 'x'.repeat(100) })).toMatchObject({ status: 500 });
    shop.handler = (_, respond) => respond(null, Buffer.of(0x12, 9, 1));
    expect(await call('Echo')).toMatchObject({ status: 502 });
  });

  it('passes gRPC unchanged', async () => {
    await serve();
    const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
    const [message, same] = [encodeField(99, 'a field that the types lack'), (data: Buffer) => data];
    const answer = await new Promise((resolve) =>
      client.makeUnaryRequest('/shop.v1.Orders/Echo', same, same, message, (error, data) => resolve(error ?? data)),
    );
    client.close();
    expect({ answer, questions: shop.questions }).toEqual({ answer: message, questions: 0 });
  });

  it('serves a loop and an optional part in parallel branches', async () => {
    const request = { method: 'POST', path: '/shop.v1.Orders/Echo', body: { orderId: '{{ .item }}' } };
    const branches = [
      [{ filter: 'orders', namespace: 'all', each: { in: '.req.JSONBody.ids', concurrency: 3 }, request }],
      [{ filter: 'orders', alias: 'one', namespace: 'one', request: { method: 'POST', path: '/shop.v1.Orders/Get' } }],
    ];
    const parts = [
      { namespace: 'all', key: 'all', pick: ['orderId'] },
      { namespace: 'one', key: 'one', optional: true },
    ];
    const flow = [{ parallel: { branches } }, { filter: 'join' }];
    await serve({}, { flow, filters: [{ name: 'join', kind: 'JSONMerger', parts }] });
    const { json } = await call('any', '{"ids": [1, 9007199254740993, 0]}');
    expect(json).toEqual({ all: [{ orderId: '1' }, { orderId: '9007199254740993' }, { orderId: '0' }] });
    expect(shop.calls).toHaveLength(4);
  });
});
