// Steps from manifests to the bytes that servers and clients see.

import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectHttp2, constants } from 'node:http2';
import { connect } from 'node:net';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { get, post } from '#test/support/clients/answers.ts';
import { manifest, object, pipeline, server } from '#test/support/fixtures/manifests.ts';
import { streamService } from '#test/support/fixtures/stream-manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { EchoClient, Metadata, status as grpcStatus } from '#test/support/servers/grpc-echo.ts';
import { startStepServer } from '#test/support/servers/step-server.ts';

const app = await startStepServer();
const [port, radixPort] = [await reservePort(), await reservePort()];
const [globalPort, deadPort] = [await reservePort(), await reservePort()];
const key = Buffer.alloc(32, 7);
const servers = [{ url: app.url }];
const pools = {
  app: { servers },
  named: { servers: [{ url: `http://localhost:${app.port}` }] },
  service: { service: { name: 'shop', port: 1 } },
  dead: { servers: [{ url: `http://127.0.0.1:${deadPort}` }] },
  hasty: { servers, timeout: '20ms' },
  picky: { servers, failureCodes: [404, 429] },
  patient: { servers, retryPolicy: 'retry' },
  guarded: { servers, circuitBreakerPolicy: 'breaker' },
  cached: { servers, memoryCache: { shareAuthenticated: true } },
};
const filters = [
  ...Object.entries(pools).map(([name, pool]) => ({ name, kind: 'Proxy', pools: [pool] })),
  { name: 'token', kind: 'Validator', jwt: { algorithm: 'HS256', secret: key.toString('hex') } },
  { name: 'tag', kind: 'RequestAdaptor', header: { set: { 'X-Tag': 'adapted' } } },
  { name: 'move', kind: 'Rewriter', steps: [{ do: [{ path: '/echo/7' }], reroute: true }] },
  { name: 'pass', kind: 'ResponseBuilder', sourceNamespace: 'a' },
  { name: 'created', kind: 'ResponseBuilder', template: 'statusCode: 201' },
  { name: 'tell', kind: 'ResponseBuilder', template: "body: '{{ .responses.a.StatusCode }} {{ .responses.a.Body }}'" },
  { name: 'leak', kind: 'ResponseBuilder', template: 'body: \'{{ .requests.a.Header.Get "X-Key" }}{{ .params.id }}\'' },
  { name: 'join', kind: 'JSONMerger', parts: ['a', 'b'].map((namespace) => ({ namespace, key: namespace })) },
];
const resilience = [
  { name: 'retry', kind: 'Retry', maxAttempts: 2, waitDuration: '1ms' },
  { name: 'breaker', kind: 'CircuitBreaker', slidingWindowSize: 2, minimumNumberOfCalls: 2 },
];

const step = (path: string, more: object = {}, request: object = {}) => ({
  filter: 'app',
  namespace: 'a',
  request: { path, ...request },
  ...more,
});
const [pass, created, tell, join] = [{ filter: 'pass' }, { filter: 'created' }, { filter: 'tell' }, { filter: 'join' }];
const status = '/status/{{ .params.id }}';
const overIds = (more: object = {}) => ({ each: { in: '.req.JSONBody', ...more } });
const byItem = '/{{ .item.do }}/{{ .item.with }}';
const secretHeader = { 'X-Key': { valueFrom: { secretKeyRef: { name: 'keys', key: 'bank' } } } };
const everyResult = Object.fromEntries(['refused', 'failureCode', 'buildErr'].map((result) => [result, 'tell']));

const flows: Record<string, object[]> = {
  echo: [
    { filter: 'tag' },
    step('/users/{{ .params.id }}', {}, { query: { q: '{{ .params.id }}' }, copyHeaders: ['x-tag', 'Accept'] }),
    pass,
  ],
  moved: [{ filter: 'move' }],
  chain: [
    step('/text/{{ .params.id }}', { namespace: 'order' }),
    step('/pay', {}, { method: 'POST', body: { amount: '{{ .responses.order.JSONBody.total }}' } }),
    pass,
  ],
  service: [step('/', { filter: 'service' }), pass],
  host: [step('/', { filter: 'named' }, { headers: { Host: '{{ .params.id }}.test' } }), pass],
  secret: [step('/', {}, { headers: secretHeader }), { filter: 'leak' }],
  late: [created, step(status, { accept: [410] })],
  picky: [created, step(status, { filter: 'picky', accept: [404] })],
  dead: [created, step('/', { filter: 'dead' })],
  hasty: [created, step('/hold/hasty', { filter: 'hasty' })],
  handled: [step(status, { jumpIf: everyResult }), created, { filter: 'END' }, tell],
  patient: [step('/flaky/{{ .params.id }}', { filter: 'patient' }), pass],
  guarded: [step(status, { filter: 'guarded' }), pass],
  me: [{ filter: 'token' }, step('/me', { filter: 'cached' }, { headers: { 'X-User': '{{ .claims.sub }}' } }), pass],
  joined: [{ parallel: { branches: [[step('/text/1')], [step(status, { namespace: 'b', accept: [410] })]] } }, join],
  unjoined: [created, { parallel: { branches: [[step('/text/1')], [step(status, { namespace: 'b' })]] } }],
  slowBranch: [created, { parallel: { timeout: '20ms', branches: [[step('/hold/branch')]] } }],
  loop: [step(byItem, { ...overIds({ concurrency: 2, limit: 5 }), accept: [404] }), pass],
  unsafeLoop: [step(byItem, overIds({ concurrency: 2 }), { method: 'PUT' }), pass],
  longLoop: [step('/text/{{ .index }}', { filter: 'cached', each: { in: 'until 1000', limit: 1000 } }), pass],
  tooMany: [step('/text/1', { namespace: 'b' }), step('/', { each: { in: 'until 1000', limit: 1000 } }), pass],
  checkout: [
    step('/reserve', { namespace: 'stock' }, { method: 'POST' }),
    step('/hold/charge', { jumpIf: { refused: 'release' } }, { method: 'POST' }),
    created,
    { filter: 'END' },
    step('/release/{{ .req.JSONBody.id }}', { alias: 'release', namespace: 'undo' }, { method: 'POST' }),
    tell,
  ],
  booking: [
    step('/hold/book', { jumpIf: { refused: 'undo' } }, { method: 'POST' }),
    created,
    { filter: 'END' },
    step('/undo', { alias: 'undo', namespace: 'undo' }, { method: 'POST' }),
    tell,
  ],
  reading: [step('/hold/read'), step('/next', { namespace: 'b' }), pass],
  stream: [step('/hold/stream'), pass],
};

function pipelineOf(flow: object[]) {
  const used = JSON.stringify(flow);
  const own = filters.filter(({ name }) => used.includes(`"filter":"${name}"`));
  return { flow, filters: own, resilience: resilience.filter(({ name }) => JSON.stringify(own).includes(`"${name}"`)) };
}

const objects = [
  server(
    'web',
    port,
    Object.keys(flows).map((name) => ({ pathRegexp: `^/${name}(?:/(?P<id>.*))?$`, backend: name.toLowerCase() })),
  ),
  server('radix', radixPort, [{ path: '/people/{id}', backend: 'echo' }], { routerKind: 'RadixTree' }),
  server('global', globalPort, [{ pathRegexp: '^/(?P<id>.*)', backend: 'plain' }], { globalFilter: 'audit' }),
  object('GlobalFilter', 'audit', { afterPipeline: pipelineOf([step(status, {}, { headers: secretHeader })]) }),
  pipeline('plain', [{ name: 'created', kind: 'ResponseBuilder', template: 'statusCode: 201' }]),
  ...Object.entries(flows).map(([name, flow]) => object('Pipeline', name.toLowerCase(), pipelineOf(flow))),
  ...streamService('shop', app.port),
  { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'keys' }, stringData: { bank: 'no {{ template\n' } },
];
const world = await startWorld({ manifests: { 'steps.yaml': manifest(...objects) }, via: 'in-process' });

afterAll(async () => {
  await world[Symbol.asyncDispose]();
  app[Symbol.dispose]();
});
beforeEach(() => void (app.calls.length = 0));

const ask = (target: string, ...fields: string[]) => world.ask(port, get(target, 'a.test', ...fields));
const seenFor = async (target: string, ...fields: string[]) => JSON.parse((await ask(target, ...fields)).body);
const send = (target: string, body: unknown) => world.ask(port, post(target, JSON.stringify(body)));
const items = (...paths: string[]) => paths.map((path) => ({ do: path.split('/')[0], with: path.split('/')[1] }));

it('has no findings', () => {
  const findings = [...world.control.statuses.all.values()].flatMap(({ diagnostics }) => diagnostics);
  expect(findings.map(({ message }) => message)).toEqual([]);
});

describe('the request of a step', () => {
  it('has escaped values, and only the headers of the gateway and those that it names', async () => {
    const trace = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
    const fields = ['Cookie: a=1', 'Authorization: Bearer t', 'Accept: a/b', 'X-Tag: forged', `traceparent: ${trace}`];
    const { line, headers } = await seenFor('/echo/8%23%20&x?own=1', ...fields);
    expect(line).toBe('GET /users/8%23%20%26x?q=8%23%20%26x');
    expect(headers).toMatchObject({ host: `127.0.0.1:${app.port}`, 'x-tag': 'adapted', accept: 'a/b' });
    expect(headers).toMatchObject({ traceparent: trace, 'x-forwarded-host': 'a.test', 'x-forwarded-for': '127.0.0.1' });
    expect(Object.keys(headers).filter((name) => /cookie|authorization/.test(name))).toEqual([]);
    expect(headers['x-request-id']).toMatch(/./);
  });

  it('takes the captures of a RadixTree route', async () => {
    expect(JSON.parse((await world.get(radixPort, '/people/a%20b')).body).line).toBe('GET /users/a%20b?q=a%20b');
  });

  it('takes its parameters from the path that the route has matched, after a filter has rewritten it', async () => {
    expect((await seenFor('/moved/1')).line).toBe('GET /users/7?q=7');
  });

  it('keeps the digits of a number from an earlier response', async () => {
    const { body, headers } = await seenFor(`/chain/${encodeURIComponent('{"total":12345678901234567890.10}')}`);
    expect([body, headers['content-type']]).toEqual(['{"amount":12345678901234567890.10}', 'application/json']);
  });

  it('has the name of the Service as its Host, unless the step sets one', async () => {
    expect((await seenFor('/service')).headers.host).toBe('shop.default.svc');
    expect((await seenFor('/host/own')).headers.host).toBe('own.test');
  });

  it('has a header from a Secret, which no template can read', async () => {
    expect((await ask('/secret/id')).body).toBe('id');
    expect(app.calls[0]?.headers['x-key']).toBe('no {{ template');
  });

  it('is not sent if a value is missing, and the log and the live state name the field', async () => {
    expect((await ask(`/chain/${encodeURIComponent('{"totl":1}')}`)).status).toBe(503);
    expect(app.calls).toHaveLength(1);
    const reason = 'request.body.amount: line 1, column 4: `.responses.order.JSONBody.total` is missing';
    expect((await world.logged('/chain/%7B%22totl%22%3A1%7D'))['error.message']).toContain(
      `step app (namespace a): ${reason}`,
    );
    expect(JSON.stringify(await world.proxy().runtime.states.collect())).toContain(reason);
  });

  it.each(['a/b', 'a%2Fb', 'a%5Cb', ''])('is not sent if the client puts %j into its path', async (id) => {
    expect((await ask(`/echo/${id}`)).status).toBe(400);
    expect(app.calls).toEqual([]);
  });
});

describe('a failure', () => {
  it.each([
    ['/late/204', 201],
    ['/late/410', 201],
    ['/late/402', 402],
    ['/late/302', 502],
    ['/late/500', 502],
    ['/late', 503],
    ['/picky/404', 201],
    ['/picky/429', 429],
    ['/picky/500', 502],
    ['/dead', 502],
    ['/hasty', 504],
    ['/unjoined/200', 201],
    ['/unjoined/409', 409],
    ['/unjoined/500', 502],
    ['/slowBranch', 504],
  ])('after an earlier 201: %s gives %i', async (target, expected) => {
    const answer = await ask(target);
    expect([answer.status, answer.body.includes('"from"')]).toEqual([expected, false]);
  });

  it('is described like that of a JSONMerger', async () => {
    const [single, joined] = [await ask('/unjoined/429'), await ask('/joined/429')];
    expect(JSON.parse(single.body)).toEqual({ title: 'Too Many Requests', status: 429, detail: 'b answered 429' });
    expect([joined.body, joined.headers.get('retry-after')]).toEqual([single.body, ['7']]);
    expect(single.headers.get('retry-after')).toEqual(['7']);
  });

  it.each([
    ['/handled/402', '402 {"from":"server"}'],
    ['/handled/500', '500 {"from":"server"}'],
    ['/handled', '503 '],
  ])('that is handled leaves its response in the namespace: %s', async (target, body) => {
    expect(await ask(target)).toMatchObject({ status: 200, body });
  });

  it('in a GlobalFilter replaces the response of the route', async () => {
    expect((await world.get(globalPort, '/200')).status).toBe(201);
    expect((await world.get(globalPort, '/500')).status).toBe(502);
    expect(app.calls[0]?.headers['x-key']).toBe('no {{ template');
  });

  it('is retried by the pool, and opens its breaker', async () => {
    expect((await ask('/patient/1')).status).toBe(200);
    expect(app.calls.splice(0)).toHaveLength(2);
    for (let count = 0; count < 3; count++) expect((await ask('/guarded/500')).status).toBe(502);
    expect(app.calls).toHaveLength(2);
  });
});

it('joins branches of steps, and leaves out a response with an accepted status', async () => {
  expect((await ask('/joined/200')).body).toBe('{"a":1,"b":{"from":"server"}}');
  expect((await ask('/joined/410')).body).toBe('{"a":1}');
});

function tokenOf(sub: string): string {
  const signed = [{ alg: 'HS256' }, { sub }].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'));
  const signature = createHmac('sha256', key).update(signed.join('.')).digest('base64url');
  return `Authorization: Bearer ${signed.join('.')}.${signature}`;
}

it('keeps a public response out of shared caches if claims have chosen it', async () => {
  for (const _ of ['from the server', 'from the cache'])
    expect((await ask('/me', tokenOf('eve'))).headers.get('cache-control')).toEqual(['private, max-age=600']);
  expect(app.calls).toHaveLength(1);
  expect((await ask('/service')).headers.get('cache-control')).toEqual(['public, max-age=600']);
});

it('caches a call that uses claims for each user', async () => {
  const userOf = async (sub: string): Promise<string> => (await seenFor('/me', tokenOf(sub))).headers['x-user'];
  expect([await userOf('ada'), await userOf('bob'), await userOf('ada')]).toEqual(['ada', 'bob', 'ada']);
  expect(app.calls).toHaveLength(2);
});

it('streams the response of a step that no template reads', async () => {
  const client = connect(port, '127.0.0.1');
  client.write(get('/stream'));
  const { response } = await app.call('GET /hold/stream');
  response.writeHead(200, { 'Content-Type': 'text/event-stream' }).write('data: 1\n\n');
  for (let text = ''; !text.includes('data: 1');) text += String(await once(client, 'data'));
  client.resetAndDestroy();
  await once(response, 'close');
});

describe('a gRPC client', () => {
  it('gets the failure of a step as a status', async () => {
    const client = EchoClient.open(port);
    const ends = await Promise.all(['/late/403', '/dead'].map((path) => client.unary('a', new Metadata(), path)));
    client.close();
    expect(ends.map(({ code }) => code)).toEqual([grpcStatus.PERMISSION_DENIED, grpcStatus.UNAVAILABLE]);
  });

  it('does not end a begun workflow by its deadline', async () => {
    const client = EchoClient.open(port);
    await client.ready();
    const end = client.unary('a', new Metadata(), '/booking/deadline', 1000);
    const { response } = await app.call('POST /hold/book');
    expect((await end).code).toBe(grpcStatus.DEADLINE_EXCEEDED);
    client.close();
    await ask('/service');
    response.writeHead(409).end();
    await app.call('POST /undo');
    expect((await world.logged('/booking/deadline'))['easegress.upstreams']).toHaveLength(2);
  });
});

describe('a loop', () => {
  it('keeps the order of the items, with null for an empty body or an accepted status', async () => {
    const answer = send('/loop', items('hold/first', 'text/1.10', 'status/404', 'status/204', 'text/{}'));
    await app.call('GET /text/%7B%7D');
    (await app.call('GET /hold/first')).response.end('"first"');
    expect(await answer).toMatchObject({ status: 200, body: '["first",1.10,null,null,{}]' });
    expect((await send('/loop', [])).body).toBe('[]');
  });

  it.each([
    ['too many items', items(...Array(6).fill('text/1')), 400],
    ['no list', { do: 'text' }, 400],
    ['a missing value in the last item', items('text/1', 'text/2', 'text'), 400],
  ])('makes no call for %s', async (_, body, expected) => {
    expect((await send('/loop', body)).status).toBe(expected);
    expect(app.calls).toEqual([]);
  });

  it('starts no further call after a failure, and cancels safe calls', async () => {
    const answer = send('/loop', items('hold/a', 'hold/b', 'text/3'));
    const [a, b] = [await app.call('GET /hold/a'), await app.call('GET /hold/b')];
    const closed = once(a.response, 'close');
    b.response.writeHead(403).end();
    expect((await answer).status).toBe(403);
    await closed;
    expect(app.calls).toHaveLength(2);
  });

  it('waits for unsafe calls after a failure', async () => {
    let isAnswered = false;
    const answer = send('/unsafeLoop', items('hold/a', 'status/409', 'text/3')).finally(() => (isAnswered = true));
    const [{ response }] = [await app.call('PUT /hold/a'), await app.call('PUT /status/409')];
    await ask('/service');
    expect([isAnswered, response.closed]).toEqual([false, false]);
    response.end('1');
    expect((await answer).status).toBe(409);
    expect(app.lines()).not.toContain('PUT /text/3');
  });

  it.each([
    ['is not JSON', items('text/1,2')],
    ['makes the list larger than 4 MiB', items('bytes/2100000', 'bytes/2100000')],
  ])('fails if a body %s', async (_, body) => {
    expect((await send('/loop', body)).status).toBe(502);
  });

  it('counts its responses against the memory budget until the request ends', async () => {
    const before = memoryBudget.bodies;
    const answer = send('/unsafeLoop', items('bytes/500000', 'hold/a', 'hold/b'));
    const held = [await app.call('PUT /hold/a'), await app.call('PUT /hold/b')];
    expect(memoryBudget.bodies - before).toBeGreaterThan(500_000);
    for (const { response } of held) response.end();
    await answer;
    await ask('/service');
    expect(memoryBudget.bodies).toBeLessThanOrEqual(before);
  });

  it('is charged in proportion to its items', async () => {
    const chargeFor = async (count: number): Promise<number> => {
      const before = memoryBudget.bodies;
      const answer = send('/unsafeLoop', items(...Array(count).fill('bytes/20000'), `hold/${count}`, `hold/${count}b`));
      const held = [await app.call(`PUT /hold/${count}`), await app.call(`PUT /hold/${count}b`)];
      const charge = memoryBudget.bodies - before;
      for (const { response } of held) response.end();
      await answer;
      await ask('/service');
      return charge;
    };
    for (const count of [10, 80]) expect((await chargeFor(count)) / count / 20_000).toBeCloseTo(1, 0);
  });

  it('makes 1,000 calls for one request, also from the cache, and no more', async () => {
    const all = Array.from({ length: 1000 }, (_, index) => index);
    expect(await seenFor('/longLoop/first')).toEqual(all);
    expect(await seenFor('/longLoop')).toEqual(all);
    expect(app.calls.splice(0)).toHaveLength(1000);
    expect((await world.logged('/longLoop/first'))['easegress.upstreams']).toHaveLength(32);
    expect((await ask('/tooMany')).status).toBe(503);
    expect(app.calls).toHaveLength(1);
  });
});

describe('after the client has left', () => {
  /** Returns the call during which the client has left. The later request shows that the gateway has seen it leave. */
  async function leaveDuring(line: string, request: string) {
    const client = connect(port, '127.0.0.1');
    client.write(request);
    const call = await app.call(line);
    const closed = once(call.response, 'close');
    await once(client.resetAndDestroy(), 'close');
    await ask('/service');
    return { ...call, closed };
  }

  it('a workflow that has only read ends', async () => {
    await (
      await leaveDuring('GET /hold/read', get('/reading'))
    ).closed;
    expect(app.lines()).not.toContain('GET /next');
  });

  it('a begun workflow goes on, stays charged, and is logged when it has ended', async () => {
    const before = memoryBudget.bodies;
    const { response } = await leaveDuring('POST /hold/charge', post('/checkout/left', '{"id": "r1"}'));
    expect(memoryBudget.bodies).toBeGreaterThan(before);
    response.writeHead(402).end();
    await app.call('POST /release/r1');
    const line = await world.logged('/checkout/left');
    expect(line['http.response.status_code']).toBe(499);
    expect(line['easegress.upstreams']).toMatchObject([{ status: 200 }, { status: 402 }, { status: 200 }]);
    expect(memoryBudget.bodies).toBeLessThanOrEqual(before);
  });

  it.each(['stream', 'connection'])('a begun workflow goes on without its HTTP/2 %s', async (lost) => {
    const before = memoryBudget.bodies;
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    const stream = session.request({ ':method': 'POST', ':path': `/checkout/${lost}` }).end(`{"id": "${lost}"}`);
    const { response } = await app.call('POST /hold/charge');
    if (lost === 'stream') stream.close(constants.NGHTTP2_CANCEL);
    else session.destroy();
    await once(stream, 'close');
    await ask('/service');
    response.writeHead(402).end();
    await app.call(`POST /release/${lost}`);
    expect((await world.logged(`/checkout/${lost}`))['http.response.status_code']).toBe(499);
    session.destroy();
    expect(memoryBudget.bodies).toBeLessThanOrEqual(before);
  });

  it('a proxy that shuts down waits for a begun workflow', async () => {
    const { response } = await leaveDuring('POST /hold/charge', post('/checkout', '{"id": "r2"}'));
    const stopped = world.proxy().runtime.drain(0, 30_000);
    await expect.poll(() => ask('/service').catch(() => 'refused')).toBe('refused');
    response.writeHead(402).end();
    await stopped;
    expect(app.lines()).toContain('POST /release/r2');
  });
});
