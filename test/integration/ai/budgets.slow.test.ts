// Budgets of tokens, with the official clients. A whole answer of the provider has 42 tokens.

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import Anthropic from '@anthropic-ai/sdk';
import { afterAll, expect, it } from 'vitest';
import { monthlyTokens, openaiAt, outcomeOf, question } from '#test/support/clients/ai-budgets.ts';
import { consumer } from '#test/support/fixtures/consumers.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import {
  chatEnd,
  chunk,
  completion,
  events,
  json,
  type Script,
  startModelProvider,
} from '#test/support/servers/model-provider.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';

const [provider, port] = await Promise.all([startModelProvider(), reservePort(2)]);
const objects = (at: number, shop = 80) =>
  manifest(
    object('AIGatewayController', 'models', {
      providers: [{ name: 'local', providerType: 'openai', baseURL: provider.url }],
      models: [
        { name: 'chat', targets: [{ provider: 'local' }] },
        // A token costs a cent.
        {
          name: 'paid*',
          targets: [{ provider: 'local', model: 'unpriced' }],
          fallback: [{ provider: 'local', price: { input: 1e4, output: 1e4 } }],
        },
      ],
      consumerSelector: { plans: ['ai'] },
      consumers: [
        ...Object.entries({ shop, parallel: 3000, leaves: 1000, ends: 1000, stored: 80, none: 0 }).map(
          ([name, tokensPerMonth]) => ({ name, keys: [name], budget: { tokensPerMonth } }),
        ),
        { name: 'agent', keys: ['agent'], budget: { tokensPerMinute: 20_000 } },
        { name: 'listed', keys: ['key-of-listed'], budget: { usdPerMonth: 0.5 } },
        { name: 'free', keys: ['free'] },
      ],
    }),
    object('Plan', 'ai', { quota: { requestsPerMonth: 3 } }),
    consumer('paying', { plan: 'ai', budget: { usdPerMonth: 0.5, usdPerDay: 9 } }),
    consumer('planned', { plan: 'ai', models: ['chat'] }),
    consumer('other'),
    server('web', at, [route('/v1', 'ai'), route('/other', 'other')]),
    ...['ai', 'other'].map((name) => pipeline(name, [{ name, kind: 'AIGatewayProxy' }])),
  );
const world = await startWorld({ manifests: { 'ai.yaml': objects(port) }, proxies: 2, threads: 2, graceMs: 0 });
const first = (key: string) => openaiAt(port, key);
const second = (key: string) => openaiAt(port + portStep, key, '/other');
const anthropic = (apiKey: string) =>
  new Anthropic({ baseURL: `http://127.0.0.1:${port}`, apiKey, authToken: null, maxRetries: 0 });
const soon = <T>(read: () => T) => expect.poll(read, { timeout: 20_000 });
const used = (name: string) => monthlyTokens(world.operatorAdminPort, name);
/** The provider refuses the request, so it costs nothing. */
const probe = (client: ReturnType<typeof openaiAt>) => {
  provider.scripts.push(json({ error: { code: 'admitted' } }, 400));
  return outcomeOf(client).finally(() => provider.scripts.splice(0));
};
const hello = chunk({ role: 'assistant', content: 'x'.repeat(40) });

afterAll(async () => {
  provider[Symbol.dispose]();
  await world[Symbol.asyncDispose]();
});

it('enforces one budget across pipelines, proxies and edits', async () => {
  for (const client of [first, second]) await soon(() => outcomeOf(client('shop'))).toBe('ok');
  for (const client of [first, second]) await soon(() => probe(client('shop'))).toBe('429 budget_exceeded');
  await world.write('ai.yaml', objects(port, -1));
  await world.write('ai.yaml', objects(port, 100));
  await soon(() => outcomeOf(first('shop'))).toBe('ok');
  expect(await outcomeOf(first('shop'))).toBe('429 budget_exceeded');
  await soon(() => used('shop')).toBe(126);
  expect(await monthlyTokens(world.operatorAdminPort, 'shop', 'limit')).toBe(100);
});

it("refuses in the format of the client's API, and still serves calls that use no tokens", async () => {
  await soon(() => outcomeOf(first('none'))).toBe('429 budget_exceeded');
  const { messages, models } = anthropic('none');
  await expect(messages.create({ ...question, stream: true })).rejects.toMatchObject({
    status: 429,
    headers: expect.toSatisfy((headers: Headers) => Number(headers.get('retry-after')) > 0),
    error: {
      type: 'error',
      error: { type: 'rate_limit_error', message: expect.stringContaining('0 tokens per month') },
    },
  });
  expect((await messages.countTokens(question)).input_tokens).toBeGreaterThan(0);
  expect((await models.list()).data).toHaveLength(1);
});

it.each(['listed', 'paying'])('limits the dollars of %s, who can only use targets with a price', async (name) => {
  const call = (model = 'paid') => outcomeOf(first(`key-of-${name}`), { model });
  expect(await call('chat')).toBe('403 model_not_priced');
  for (let n = 0; n < 2; n++) await soon(() => call()).toBe('ok');
  expect(await call()).toBe('429 budget_exceeded');
  await soon(() => world.control.usage()).toContainEqual(
    expect.objectContaining({ consumer: name, measure: 'usd', thisMonth: 0.84, leftThisMonth: 0 }),
  );
});

it('admits the selected Consumers, with their models and plans', async () => {
  expect(await outcomeOf(first('key-of-other'))).toBe('403 consumer_not_allowed');
  expect(await outcomeOf(first('key-of-planned'), { model: 'paid' })).toBe('403 model_not_allowed');
  for (let n = 0; n < 3; n++) await soon(() => outcomeOf(first('key-of-planned'))).toBe('ok');
  await soon(() => probe(second('key-of-planned'))).toBe('429 quota_exceeded');
  await soon(() => world.control.usage()).toContainEqual(
    expect.objectContaining({ consumer: 'planned', measure: 'tokens', thisMonth: 126 }),
  );
});

it('reserves for parallel requests, on all threads and proxies', async () => {
  const end = Promise.withResolvers<void>();
  const late: Script = (response) => end.promise.then(() => json(completion())(response));
  provider.scripts.push(late, late, late);
  const outcomes: string[] = [];
  const calls = Array.from({ length: 20 }, async () =>
    outcomes.push(await outcomeOf(first('parallel'), { max_tokens: 1000 })),
  );
  await soon(() => [outcomes.length, provider.scripts.length]).toEqual([17, 0]);
  expect(new Set(outcomes)).toEqual(new Set(['429 budget_reserved']));
  await soon(() => probe(second('parallel'))).toBe('429 budget_reserved');
  end.resolve();
  await Promise.all(calls);
  await soon(() => probe(second('parallel'))).toBe('400 admitted');
  await soon(() => used('parallel')).toBe(126);
});

it("serves an agent whose max_tokens exceeds a minute's budget", async () => {
  for (let turn = 0; turn < 2; turn++) {
    provider.scripts.push(events(hello, chatEnd));
    await anthropic('agent')
      .messages.stream({ ...question, max_tokens: 64_000 })
      .finalMessage();
  }
  await soon(() => used('agent')).toBe(84);
});

it('cancels the provider and charges an estimate if the client leaves before the usage', async () => {
  const closed = Promise.withResolvers<unknown>();
  provider.scripts.push((response) => {
    closed.resolve(once(response, 'close'));
    return events(hello, closed.promise)(response);
  });
  const body = { ...question, max_tokens: 5000, stream: true as const };
  for await (const part of await first('leaves').chat.completions.create(body)) if (part.choices.length > 0) break;
  await closed.promise;
  await soon(() => used('leaves')).toBe(Math.ceil(JSON.stringify(body).length / 4) + 10);
  expect(await probe(first('leaves'))).toBe('400 admitted');
});

it.each<[string, Script[], object?]>([
  ['an error', [json({}, 500)]],
  ['a lost connection', [(response) => response.destroy()]],
  ['a stream that breaks off', [events(hello, (response) => response.destroy())]],
  ['a field that cannot be translated', [], { top_k: 1 }],
])('frees the reservation after %s', async (_, scripts, fields) => {
  provider.scripts.push(...scripts);
  const stream = anthropic('ends').messages.stream({ ...question, max_tokens: 5000, ...fields });
  await expect(stream.finalMessage()).rejects.toThrow(/^(?!429)/);
  expect(await probe(first('ends'))).toBe('400 admitted');
});

it('survives a restart of everything, and fails closed while the totals are damaged', async () => {
  allowLoggedError('page 0 is damaged');
  for (const client of [first, second]) await soon(() => outcomeOf(client('stored'))).toBe('ok');
  await Promise.all(
    [0, 1].map((index) =>
      world
        .proxy(index)
        .drain()
        .then(() => world.stopProxy(index)),
    ),
  );
  await world.stopOperator();
  const file = path.join(world.dir, 'operator', 'ai-budgets.json');
  const saved = readFileSync(file);
  writeFileSync(file, '{');
  await world.startOperator();
  await world.startProxy(0);
  await world.applied();
  expect([await outcomeOf(first('stored')), await outcomeOf(first('free'))]).toEqual(['503 budget_unknown', 'ok']);
  expect(await world.metrics()).toContain('easegress_ai_budget_stale 1');
  await world.stopOperator();
  expect(readFileSync(file, 'utf8')).toBe('{');
  writeFileSync(file, saved);
  await world.startOperator();
  await soon(() => outcomeOf(first('stored'))).toBe('429 budget_exceeded');
  expect(await used('stored')).toBe(84);
});

it('works in `easegress run`, which saves at shutdown if it has a state folder', async () => {
  await using fleet = new Fleet({ dir: path.join(world.dir, 'run'), threads: 0, core: null, debug: false });
  const at = await reservePort();
  writeFileSync(path.join(fleet.manifests, 'ai.yaml'), objects(at));
  const state = ['--state-dir', path.join(world.dir, 'run', 'state')];
  for (const [flags, outcomes] of [
    [state, ['ok']],
    [state, ['ok', '429 budget_exceeded']],
    [[], ['ok', 'ok', '429 budget_exceeded']],
  ] as const) {
    const member = await fleet.start('run', ['run', fleet.manifests, '--threads', '0', '--grace', '0s', ...flags]);
    await soon(() => probe(openaiAt(at, 'shop'))).toBe('400 admitted');
    for (const outcome of outcomes) expect(await outcomeOf(openaiAt(at, 'shop'))).toBe(outcome);
    expect(await fleet.stop(member)).toBe(0);
  }
});
