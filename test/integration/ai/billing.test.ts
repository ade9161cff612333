// What enters the totals of consumers. A token costs $1 at the first target and $0.01 at the fallback.

import { afterAll, beforeEach, expect, it } from 'vitest';
import { usageCsv } from '#operator/control/usage/usage-rows.ts';
import { question } from '#test/support/clients/ai-budgets.ts';
import { consumer } from '#test/support/fixtures/consumers.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import {
  chatEnd,
  chunk,
  completion,
  event,
  events,
  json,
  type Script,
  startModelProvider,
  usage,
} from '#test/support/servers/model-provider.ts';

const [provider, port, closedPort] = await Promise.all([startModelProvider(), reservePort(), reservePort()]);
const target = (name: string, model: string, perToken: number) => ({
  provider: name,
  model,
  price: { input: 1e6 * perToken, output: 1e6 * perToken },
});
const [dear, cheap, free] = [target('first', 'dear', 1), target('second', 'cheap', 0.01), target('first', 'free', 0)];
const unpriced = { provider: 'first', model: 'unpriced' };
const refusal = json({ error: { message: 'busy' } }, 503);
const error = event({ type: 'error', error: { type: 'overloaded_error' } });
const failedResponse = event({ type: 'response.failed', response: { error: { code: 'server_error' }, usage } });
const messageStart = event({ type: 'message_start', message: { usage: { input_tokens: 42 } } });
const brokenCall = json(completion({ tool_calls: [{ id: 'a', function: { name: 'f', arguments: '{' } }] }));
const stream = { stream: true };
const never = new Promise(() => {});

/** The API, the request's fields, the answers of both targets, and the tokens and dollars that are billed. */
const attempts: Record<string, [string, object, Script[], number, number]> = {
  'broken-tool-call': ['messages', {}, [brokenCall, brokenCall], 84, 42.42],
  'error-with-usage': ['chat/completions', {}, [json({ error: {}, usage }, 500), json(completion())], 84, 42.42],
  'retry-with-usage': [
    'chat/completions',
    { model: 'again' },
    [json({ error: {}, usage }, 500), json(completion())],
    84,
    84,
  ],
  'retry-of-endless-error': [
    'chat/completions',
    { model: 'again' },
    [(response) => void response.writeHead(500).write('{'), json(completion())],
    42,
    42,
  ],
  refusal: ['chat/completions', {}, [refusal, json(completion())], 42, 0.42],
  'json-for-a-stream': ['chat/completions', stream, [json(completion()), refusal], 42, 42],
  'failed-response': ['responses', stream, [events(failedResponse), refusal], 42, 42],
  'usage-after-error': ['responses', stream, [events(error, failedResponse, never), refusal], 42, 42],
  'open-after-error': ['chat/completions', stream, [events(error, never), events(chatEnd)], 42, 0.42],
  'aborted-translation': [
    'messages',
    stream,
    [events(chunk({ content: 'x'.repeat(400) }, ''), chunk({}, 'abort'), event({ usage }))],
    42,
    42,
  ],
  'overload-after-start': [
    'messages',
    { ...stream, model: 'claude' },
    [events(messageStart, error), events(chatEnd)],
    42,
    0.42,
  ],
  'cut-after-start': ['messages', { ...stream, model: 'claude' }, [events(messageStart), refusal], 42, 42],
};

const objects = (teams = [...Object.keys(attempts), 'unsent', 'sent', 'mixed']) =>
  manifest(
    object('AIGatewayController', 'models', {
      providers: [
        ...['first', 'second'].map((name) => ({ name, providerType: 'openai', baseURL: provider.url })),
        { name: 'claude', providerType: 'anthropic', baseURL: provider.url },
        { name: 'retried', providerType: 'openai', baseURL: provider.url, retryPolicy: 'slow' },
        { name: 'again', providerType: 'openai', baseURL: provider.url, retryPolicy: 'fast' },
        { name: 'down', providerType: 'openai', baseURL: `http://127.0.0.1:${closedPort}`, retryPolicy: 'slow' },
      ],
      resilience: [
        { name: 'slow', kind: 'Retry', waitDuration: '1m', retryNonIdempotent: true },
        { name: 'fast', kind: 'Retry', waitDuration: '50ms', retryNonIdempotent: true },
      ],
      models: [
        { name: 'chat', targets: [dear], fallback: [cheap] },
        { name: 'unpriced', targets: [unpriced], fallback: [cheap] },
        {
          name: 'any',
          targets: [dear],
          fallback: [unpriced, { ...dear, price: { ...free.price, cacheRead: 1 } }, free, cheap],
        },
        ...['claude', 'retried', 'again', 'down'].map((name) => ({
          name,
          targets: [target(name, name, 1)],
          fallback: [cheap],
        })),
      ],
      consumerSelector: {},
      consumers: [
        ...teams.map((name) => ({ name, keys: [name] })),
        { name: 'paying', keys: ['paying'], budget: { usdPerMonth: 1000 } },
        { name: 'spent', keys: ['spent'], budget: { usdPerMonth: 0, tokensPerMonth: 1 } },
        { name: 'paused', keys: ['paused'], budget: { tokensPerMinute: 0 } },
      ],
    }),
    object('Plan', 'none', { quota: { requestsPerMonth: 0 } }),
    consumer('planned', { plan: 'none' }),
    consumer('customer'),
    server('web', port, [route('/auth', 'auth'), route('/', 'ai')]),
    pipeline('ai', [{ name: 'ai', kind: 'AIGatewayProxy' }]),
    pipeline('auth', [
      { name: 'auth', kind: 'ConsumerAuth' },
      { name: 'ai', kind: 'AIGatewayProxy' },
    ]),
  );
const world = await startWorld({ manifests: { 'ai.yaml': objects() }, threads: 0 });
const soon = <T>(read: () => T) => expect.poll(read, { timeout: 20_000 });
const metrics = async () => (await world.metrics()).join('\n');
const calledModels = () => provider.requests.splice(0).map(({ body }) => JSON.parse(body).model);
const rowsOf = async (name: string) => (await world.control.usage()).filter((row) => row.consumer === name);
const totalsOf = async (name: string) => (await rowsOf(name)).map(({ thisMonth }) => thisMonth);

async function post(key: string, fields = {}, { api = 'chat/completions', signal = null as AbortSignal | null } = {}) {
  const request = {
    method: 'POST',
    headers: { 'X-Api-Key': key },
    body: JSON.stringify({ ...question, ...fields }),
    signal,
  };
  const response = await fetch(`http://127.0.0.1:${port}/${api}`, request);
  return { status: response.status, headers: response.headers, text: await response.text() };
}

beforeEach(() => void (provider.scripts.length = provider.requests.length = 0));
afterAll(async () => {
  provider[Symbol.dispose]();
  await world[Symbol.asyncDispose]();
});

it('counts the reported usage of each attempt at its own price, and nothing for a refusal', async () => {
  for (const [name, [api, fields, scripts]] of Object.entries(attempts)) {
    provider.scripts.push(...scripts);
    await post(name, fields, { api });
  }
  for (const [name, [, , , ...billed]] of Object.entries(attempts))
    await soon(async () => [name, await totalsOf(name)]).toEqual([name, billed]);
  await soon(metrics).toContain('event="retry"');
  const series = /(?<=easegress_ai_)(?:requests|cost_usd)_total.*"error-with-usage".*/g;
  await soon(async () => (await metrics()).match(series)?.toSorted()).toEqual(
    [/^cost.*"first".* 42$/, /^cost.*"second".* 0.42$/, /^requests.*"second".* 1$/].map((line) =>
      expect.stringMatching(line),
    ),
  );
});

it('charges a client that leaves only while a provider has its request', async () => {
  const client = new AbortController();
  const call = (key: string, model: string) => post(key, { model }, { signal: client.signal }).catch(() => null);
  provider.scripts.push(
    (response) => response.destroy(),
    () => {},
  );
  const retrying = async () => (await metrics()).match(/event="retry"/g)?.length ?? 0;
  const before = await retrying();
  const calls = [call('unsent', 'down'), call('unsent', 'retried')];
  await soon(retrying).toBe(before + 2);
  calls.push(call('sent', 'retried'));
  await soon(() => provider.requests.length).toBe(2);
  client.abort();
  await Promise.all(calls);
  await soon(() => totalsOf('sent')).toEqual([20, 20]);
  await post('unsent');
  await soon(() => totalsOf('unsent')).toEqual([42, 42]);
});

it('skips a target without a price for a budget in dollars, and counts that event', async () => {
  await soon(async () => (await post('paying', { model: 'any' })).status).toBe(200);
  const skipped = async () => Number(/event="skipped".*} (\d+)/.exec(await metrics())?.[1] ?? 0);
  const before = await skipped();
  await post('paying', { model: 'any' });
  await post('paying', { model: 'unpriced' });
  expect(calledModels()).toEqual(['dear', 'dear', 'cheap']);
  await soon(skipped).toBe(before + 1);
});

it('only tries free targets once the dollars are spent, until the tokens are spent too', async () => {
  await soon(async () => (await post('spent')).text).toContain('$0 per month, is used up');
  const advised = await post('spent', { model: 'any', tools: [{ model: 'chat' }] });
  provider.scripts.push(refusal);
  const [failed, served] = [await post('spent', { model: 'any' }), await post('spent', { model: 'any' })];
  expect([advised.status, failed.status, served.status, calledModels()]).toEqual([429, 503, 200, ['free', 'free']]);
  expect((await post('spent', { model: 'any' })).text).toContain('1 tokens per month, is used up');
});

it.each([
  ['spent', 'responses', 'budget_exceeded'],
  ['paused', 'responses', 'budget_exceeded'],
  ['key-of-planned', 'responses', 'quota_exceeded'],
  ['key-of-planned', 'auth/responses', 'quota_exceeded'],
])('tells %s at /%s to stop, unless the wait is a minute at most', async (key, api, code) => {
  await soon(async () => (await post(key, {}, { api })).status).toBe(429);
  const { headers, text } = await post(key, {}, { api });
  const lasts = Number(headers.get('retry-after')) > 60;
  expect(text).toContain(`"code":"${code}"`);
  expect([JSON.parse(text).error?.type === 'insufficient_quota', headers.get('x-should-retry') === 'false']).toEqual([
    lasts,
    lasts,
  ]);
});

it("marks tokens without a price, and keeps a team's totals after its removal and a restart", async () => {
  provider.scripts.push(json({ error: {}, usage }, 500));
  for (const key of ['mixed', 'key-of-customer']) await post(key, { model: 'unpriced' });
  await soon(async () => (await rowsOf('customer')).at(-1)).toMatchObject({
    measure: 'usd',
    thisMonth: 0,
    unpricedTokensThisMonth: 42,
  });
  const exported = /\ndefault,mixed,models,,usd,[\d.]+,0.42,0,,,(\d{4}-\d\d)-\d\d,\1,\d{4}-\d\d,\d+,42,0\n$/;
  await soon(async () => usageCsv(await rowsOf('mixed'))).toMatch(exported);
  await world.write('ai.yaml', objects([]));
  await world.stopOperator();
  await world.startOperator();
  expect(usageCsv(await rowsOf('mixed'))).toMatch(exported);
});
