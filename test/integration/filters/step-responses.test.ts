// What becomes of the responses of steps: caches, bodies, branches, quotas, conditions, reuse and merging.

import { hash } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { watchSteps } from '#operator/commands/report/step-lines.ts';
import { get, post } from '#test/support/clients/answers.ts';
import { manifest, object, pipeline, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startStepServer } from '#test/support/servers/step-server.ts';

const [app, other, port] = [await startStepServer(), await startStepServer(), await reservePort()];
const step = (namespace: string, path: string, more: object = {}, request: object = {}) => ({
  filter: 'app',
  namespace,
  request: { path, ...request },
  ...more,
});
const branch = (...nodes: object[]) => ({ parallel: { branches: [nodes] } });
const join = (...parts: object[]) => ({ kind: 'JSONMerger', parts });
const [a, b] = [
  { namespace: 'a', key: 'a' },
  { namespace: 'b', key: 'b' },
];
const text = (value: unknown): string => `/text/${encodeURIComponent(JSON.stringify(value))}`;
const [one, status, held] = [step('a', '/text/1'), step('b', '/status/{{ .params.id }}'), step('a', '/hold/a')];
const secret = { valueFrom: { secretKeyRef: { name: 'keys', key: 'crm' } } };
const login = (path: string) => step('a', path, { reuse: '1h' }, { method: 'POST', form: { id: secret } });
const bearer = { headers: { Authorization: 'Bearer {{ .responses.a.JSONBody.token }}' } };
const order = step(
  'a',
  text({
    lines: [
      { sku: 1, cost: 2 },
      { sku: 2, cost: 3 },
    ],
  }),
);
const cached = { memoryCache: { shareAuthenticated: true } };
const apiKey = 'key-of-acme-0123456789';

/** Each flow ends with `reply`, which by default passes the response `a` on. */
const workflows: Record<string, { flow: object[]; reply?: object; pool?: object; first?: object }> = {
  plain: { flow: [one] },
  written: { flow: [step('a', '/', {}, { headers: { Who: '{{ .req.Header.Get "Who" | coalesce }}' } })], pool: cached },
  copied: { flow: [step('a', '/', {}, { copyHeaders: ['Who', 'Accept'] })], pool: cached },
  session: { flow: [branch(step('b', '/text/{{ (.req.Cookie "id").Value }}')), step('a', '/{{ .responses.b.Body }}')] },
  versioned: { flow: [step('a', '/hold/a', {}, { copyHeaders: ['Version'] })] },
  broken: { flow: [held, step('b', '/pay')] },
  stalled: { flow: [held], reply: { ...join(a), timeout: '0s' }, pool: { timeout: '1s' } },
  late: { flow: [held], reply: { ...join(a), timeout: '20ms' } },
  streamed: { flow: [held] },
  single: {
    flow: [{ ...status, jumpIf: { refused: 'next' } }, { ...one, alias: 'next' }, step('c', '/')],
    pool: { maxConcurrentRequests: 1 },
  },
  optional: { flow: [branch(one, status)], reply: join(a, { ...b, optional: true }) },
  required: { flow: [branch(one, status)], reply: join(a, b) },
  checked: { flow: [branch(one, status)], reply: join(a) },
  unchecked: { flow: [branch(one, status, step('c', '/'))], reply: join(a, { ...b, optional: true }) },
  counted: { flow: [status, one], first: { kind: 'ConsumerAuth' } },
  maybe: {
    flow: [one, branch(step('b', '/text/{{ .item }}', { if: '.req.JSONBody.go', each: { in: '.req.JSONBody.ids' } }))],
    reply: join(a, b),
  },
  either: { flow: [{ ...one, if: 'eq .params.id "1"' }, step('a', '/text/2', { if: 'ne .params.id "1"' })] },
  form: {
    flow: [step('a', '/form', {}, { method: 'POST', query: { q: secret }, form: { f: secret, ids: ['1', '2'] } })],
    reply: { kind: 'ResponseBuilder', template: "body: '{{ .requests.a.URL }} {{ .requests.a.Body }}'" },
  },
  shared: { flow: [login('/hold/token'), step('b', '/api/{{ .params.id }}')] },
  flaky: { flow: [login('/flaky/token')] },
  expired: { flow: [login(text({ expires_in: '0' }))] },
  revoked: { flow: [login(text({ token: 't' })), step('b', '/status/{{ .params.id }}', {}, bearer)] },
  unrelated: { flow: [login(text({ token: 't' })), status] },
  tokenless: { flow: [login(text({ error: 'busy' })), step('b', '/api', {}, bearer)] },
  ordered: {
    flow: [
      step('a', text({ limit: 9000 })),
      step('b', '/check', { if: 'gt .req.JSONBody.amount .responses.a.JSONBody.limit' }),
    ],
  },
  followed: { flow: [held, step('b', '/audit')] },
  large: { flow: [login('/bytes/70000')] },
  edited: { flow: [step('b', '/hold/a', { if: 'eq .params.id "slow"' }), login('/token')] },
  lines: {
    flow: [order, step('b', '/status/{{ .item }}', { each: { in: '.req.JSONBody' }, accept: [404] })],
    reply: join({ namespace: 'a', omit: ['lines.cost'] }, { namespace: 'b', into: 'lines.product', unwrap: 'from' }),
  },
};

function manifestWith(crm: string, url: string): string {
  return manifest(
    server(
      'web',
      port,
      Object.keys(workflows).map((name) => ({ pathRegexp: `^/${name}/?(?P<id>.*)$`, backend: name })),
    ),
    ...Object.entries(workflows).map(
      ([name, { flow, pool, first, reply = { kind: 'ResponseBuilder', sourceNamespace: 'a' } }]) => {
        const guards = first === undefined ? [] : [{ name: 'first', ...first }];
        const filters = [
          ...guards,
          { name: 'app', kind: 'Proxy', pools: [{ servers: [{ url }], ...pool }] },
          { name: 'reply', ...reply },
        ];
        return pipeline(name, filters, {
          flow: [...guards.map(() => ({ filter: 'first' })), ...flow, { filter: 'reply' }],
        });
      },
    ),
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'keys' }, stringData: { crm } },
    object('Plan', 'small', { quota: { requestsPerMonth: 100 } }),
    object('Consumer', 'acme', { plan: 'small', keys: [{ sha256: hash('sha256', apiKey) }] }),
  );
}

const world = await startWorld({ manifests: { 'all.yaml': manifestWith('canary&(1)\n', app.url) }, via: 'in-process' });
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  for (const each of [app, other]) each[Symbol.dispose]();
});
beforeEach(() => void (app.calls.length = 0));

const ask = (target: string, ...fields: string[]) => world.ask(port, get(target, 'a.test', ...fields));
const send = (target: string, body: unknown) => world.ask(port, post(target, JSON.stringify(body)));
const heldResponse = async () => (await app.call('GET /hold/a')).response;
const patiently = { timeout: 20_000 };

it('has no findings', () => {
  expect([...world.control.statuses.all.values()].flatMap(({ diagnostics }) => diagnostics)).toEqual([]);
});

describe('caches', () => {
  it.each(['/written', '/copied'])('keep users apart by the header of the step %s', async (target) => {
    for (const user of ['ada', 'bob', 'ada'])
      expect(JSON.parse((await ask(target, `Who: ${user}`)).body).headers.who).toBe(user);
    expect(app.calls).toHaveLength(2);
  });

  it.each([
    ['/session', 'Cookie: id=1', 'private'],
    ['/written', 'Who: ada', 'private'],
    ['/copied', 'Who: ada', 'private'],
    ['/copied', 'Accept: a/b', 'public'],
    ['/plain', 'Cookie: id=1', 'public'],
  ])('learn that %s with %s is %s', async (target, field, expected) => {
    expect((await ask(target, field)).headers.get('cache-control')).toEqual([`${expected}, max-age=600`]);
  });

  it('may share a response that names the copied header in Vary', async () => {
    const answer = ask('/versioned', 'Version: 2');
    (await heldResponse()).setHeader('Vary', 'Version').end();
    expect((await answer).headers.get('cache-control')).toEqual(['public, max-age=600']);
  });
});

it('answers 400 without a header that `coalesce` requires', async () => {
  expect([(await ask('/written')).status, app.calls]).toEqual([400, []]);
});

describe('the body of a response', () => {
  it('fails its own step if it breaks', async () => {
    const answer = ask('/broken');
    const response = await heldResponse();
    response.write('{', () => response.destroy());
    expect(JSON.parse((await answer).body)).toMatchObject({ status: 502, detail: 'a gave no usable response' });
    expect(app.calls).toHaveLength(1);
  });

  it.each(['/stalled', '/late'])('runs into the timeout of %s', async (target) => {
    const answer = ask(target);
    (await heldResponse()).write('{');
    expect(JSON.parse((await answer).body)).toMatchObject({ status: 504, detail: 'a gave no usable response' });
  });

  it('is cancelled if the client leaves', async () => {
    const client = connect(port, '127.0.0.1');
    client.write(get('/broken'));
    const response = await heldResponse();
    response.write('{');
    await ask('/plain');
    client.resetAndDestroy();
    await once(response, 'close');
    expect(app.lines()).not.toContain('GET /pay');
  });

  it('reaches the client whole if it is too large to wait for', async () => {
    const answer = ask('/broken');
    const response = await heldResponse();
    response.write('x'.repeat(4_300_000));
    await app.call('GET /pay');
    response.end('end');
    expect((await answer).body).toHaveLength(4_300_003);
  });

  it('streams to the client after the last step', async () => {
    const client = connect(port, '127.0.0.1');
    client.write(get('/streamed'));
    (await heldResponse()).write('[1,');
    expect(String(await once(client, 'data'))).toContain('200 OK');
    client.resetAndDestroy();
  });

  it.each([200, 204, 409])('with status %i frees its place in the pool for the next step', async (code) => {
    expect(await ask(`/single/${code}`)).toMatchObject({ status: 200, body: '1' });
  });
});

describe('after a step has ended its branch', () => {
  it('an earlier step keeps its part', async () => {
    const { body, headers } = await ask('/optional/500');
    expect([body, headers.get('x-partial-response')]).toEqual(['{"a":1}', ['b']]);
  });

  it.each([
    ['required', 504],
    ['checked', 403],
    ['unchecked', 429],
  ])('the client of /%s gets the status %i of that step', async (name, code) => {
    const { body, headers } = await ask(`/${name}/${code}`);
    expect(JSON.parse(body)).toMatchObject({ status: code, detail: `b answered ${code}` });
    expect(headers.get('retry-after')).toEqual(['7']);
  });
});

it('counts a request against its quota once a server has responded', async () => {
  const call = (id: string) => ask(`/counted/${id}`, `X-Api-Key: ${apiKey}`);
  const left = async (id: string) => Number(/r=(\d+)/.exec(String((await call(id)).headers.get('ratelimit')))?.[1]);
  await expect.poll(async () => (await call('200')).status, patiently).toBe(200);
  const [refused, unbuilt, next] = [await left('404'), await left(''), await left('200')];
  expect([refused - unbuilt, unbuilt - next]).toEqual([1, 0]);
});

describe('`if`', () => {
  it('skips a step before its loop, and the answer is not partial', async () => {
    expect((await send('/maybe', { go: true, ids: [2] })).body).toBe('{"a":1,"b":[2]}');
    const { body, headers } = await send('/maybe/not', { go: false });
    expect([body, headers.get('x-partial-response')]).toEqual(['{"a":1}', undefined]);
    expect(JSON.stringify(await world.logged('/maybe/not'))).toContain('skipped');
  });

  it.each([['false'], [0], [null], [undefined]])('refuses the value %j', async (go) => {
    expect([(await send('/maybe', { go, ids: [2] })).status, app.lines()]).toEqual([400, ['GET /text/1']]);
  });

  it('lets two steps share a namespace', async () => {
    expect([(await ask('/either/1')).body, (await ask('/either/2')).body]).toEqual(['1', '2']);
  });
});

it('sends a Secret in a query and a form, and shows it nowhere', async () => {
  const shown: string[] = [];
  using _ = watchSteps(String, (lines) => shown.push(...lines));
  expect((await ask('/form')).body).toBe('/form ids=1&ids=2');
  expect(app.calls[0]).toMatchObject({
    line: 'POST /form?q=canary%26%281%29',
    body: 'ids=1&ids=2&f=canary%26%281%29',
    headers: { 'content-type': 'application/x-www-form-urlencoded' },
  });
  expect(shown).toContain('  > ids=1&ids=2&f=***');
  expect(JSON.stringify([shown, await world.logged('/form')])).not.toContain('canary');
});

it('puts the responses of a loop into their items, and omits a field of each item', async () => {
  expect((await send('/lines', [200, 404])).body).toBe(
    '{"lines":[{"sku":1,"product":"server"},{"sku":2,"product":null}]}',
  );
  for (const items of [[], [200], [200, 200, 200]]) expect((await send('/lines', items)).status).toBe(502);
});

it.each([
  { amount: 900, code: 200, isChecked: false },
  { amount: 10_000, code: 200, isChecked: true },
  { amount: '10000', code: 400, isChecked: false },
])(
  'answers $code to the amount $amount, which a condition orders against a number',
  async ({ amount, ...expected }) => {
    const { status: code } = await send('/ordered', { amount });
    expect({ code, isChecked: app.lines().includes('GET /check') }).toEqual(expected);
  },
);

it.each(['application/jsonl', 'application/x-jsonlines'])(
  'runs the next step while a stream of %s goes on',
  async (type) => {
    const answer = ask('/followed');
    const response = (await heldResponse()).setHeader('Content-Type', type);
    response.write('1\n');
    await app.call('GET /audit');
    response.end('2\n');
    expect((await answer).body).toBe('1\n2\n');
  },
);

describe('`reuse`', () => {
  it('makes one call for all clients, which outlives the first client and begins no workflow', async () => {
    const first = connect(port, '127.0.0.1');
    first.write(get('/shared/first'));
    const { response, headers } = await app.call('POST /hold/token');
    const waiting = [ask('/shared/a'), ask('/shared/a')];
    first.resetAndDestroy();
    await world.logged('/shared/first');
    response.end('"t1"');
    expect([...(await Promise.all(waiting)), await ask('/shared/b')].map(({ body }) => body)).toEqual(
      Array(3).fill('"t1"'),
    );
    expect(app.lines()).toEqual(['POST /hold/token', 'GET /api/a', 'GET /api/a', 'GET /api/b']);
    expect(Object.keys(headers).filter((name) => /forwarded|request-id/.test(name))).toEqual([]);
  });

  it.each([
    ['/flaky', 502, 2],
    ['/expired', 200, 3],
    ['/large', 200, 3],
  ])('does not keep the first response of %s', async (target, code, calls) => {
    for (const expected of [code, 200, 200]) expect((await ask(target)).status).toBe(expected);
    expect(app.calls).toHaveLength(calls);
  });

  it.each([
    { target: '/revoked/200', code: 200, fetches: 1 },
    { target: '/revoked/401', code: 401, fetches: 1 },
    { target: '/unrelated/401', code: 401, fetches: 1 },
    { target: '/tokenless', code: 503, fetches: 2 },
  ])('fetches $fetches tokens for four requests to $target, and repeats none', async ({ target, code, fetches }) => {
    for (let count = 0; count < 4; count++) expect((await ask(target)).status).toBe(code);
    expect(app.lines().filter((line) => line.startsWith('POST'))).toHaveLength(fetches);
    expect(app.lines().filter((line) => line.startsWith('GET'))).toHaveLength(code === 503 ? 0 : 4);
  });

  it('forgets the response after an edit of the Secret or the pool', async () => {
    const seen = async () => (await ask('/edited')).body;
    expect(await seen()).toContain('id=canary');
    await world.write('all.yaml', manifestWith('renewed', app.url));
    await expect.poll(seen, patiently).toContain('id=renewed');
    const slow = ask('/edited/slow');
    const response = await heldResponse();
    await world.write('all.yaml', manifestWith('renewed', other.url));
    await expect.poll(seen, patiently).toContain(`:${other.port}`);
    // A request from before the edit gets the former pool's response, and does not displace that of the new pool.
    response.end();
    expect((await slow).body).toContain(`:${app.port}`);
    expect(await seen()).toContain(`:${other.port}`);
    expect(other.lines()).toEqual(['POST /token']);
  });
});
