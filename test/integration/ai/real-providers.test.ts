// Providers that fail and differ as the hosted ones do, and requests as agents send them.

import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { chunk, completion, event, events, json, startModelProvider } from '#test/support/servers/model-provider.ts';

const [first, second, port] = await Promise.all([startModelProvider(), startModelProvider(), reservePort()]);
const formats = ['openai', 'anthropic'];
const objects = manifest(
  object('AIGatewayController', 'models', {
    providers: [
      { name: 'first', providerType: 'azure', baseURL: first.url, formats, apiKey: 'canary-first' },
      { name: 'second', providerType: 'openai', baseURL: second.url, formats },
      { name: 'translated', providerType: 'openai', baseURL: first.url },
    ],
    models: [
      { name: 'chain*', targets: [{ provider: 'first' }], fallback: [{ provider: 'second' }] },
      { name: 'only', targets: [{ provider: 'first', model: 'real' }] },
      { name: 'cheap', targets: [{ provider: 'first', price: { input: 1, output: 1 } }] },
      { name: 'dear', targets: [{ provider: 'first', model: 'big', price: { input: 100, output: 100 } }] },
      { name: 'edited', targets: [{ provider: 'first', setFields: { store: false }, removeFields: ['top_p'] }] },
      ...['qwen', 'devstral', 'gpt-5.6'].map((name) => ({ name, targets: [{ provider: 'translated' }] })),
    ],
    consumers: [
      { name: 'all', keys: ['all'] },
      { name: 'paying', keys: ['paying'], budget: { usdPerDay: 5 } },
      { name: 'few', keys: ['few'], models: ['only'] },
    ],
  }),
  server('web', port, [route('/', 'ai')]),
  pipeline('ai', [{ name: 'ai', kind: 'AIGatewayProxy' }]),
);
const world = await startWorld({ manifests: { 'ai.yaml': objects }, threads: 0 });
const hi = { role: 'user', content: 'Hi' };
const post = (api: string, body: object | string, key = 'all') =>
  fetch(`http://127.0.0.1:${port}/${api}`, {
    method: 'POST',
    headers: { 'X-Api-Key': key },
    body: typeof body === 'string' ? body : JSON.stringify({ model: 'only', messages: [hi], ...body }),
  });
const sent = () => JSON.parse(first.requests.at(-1)?.body ?? '');
const eventsOf = async (response: Response) =>
  Array.from((await response.text()).matchAll(/^data: (.*)/gm), ([, data = '']) => JSON.parse(data));
/** The cooldown after a 429 is per model name, so each test uses a new name. */
let chains = 0;
const chain = () => `chain-${chains++}`;

const created = event({ type: 'response.created', sequence_number: 0, response: { id: 'r1', error: null } });
const delta = event({ type: 'response.output_text.delta', sequence_number: 1, delta: 'Hel' });
const completed = event({ type: 'response.completed', response: { usage: { input_tokens: 9, output_tokens: 1 } } });
const failed = (error: object) => event({ type: 'error', error });
const tooLong = { type: 'invalid_request_error', code: 'context_length_exceeded', message: 'too long' };

beforeEach(() => {
  for (const { scripts, requests } of [first, second]) scripts.length = requests.length = 0;
});
afterAll(async () => {
  for (const provider of [first, second]) provider[Symbol.dispose]();
  await world[Symbol.asyncDispose]();
});

describe('fallback', () => {
  const emptyText = event({ type: 'content_block_start', content_block: { type: 'text', text: '' } });

  it.each([
    ['responses', created + failed({ code: 'insufficient_quota' })],
    ['responses', created + event({ type: 'response.failed', response: { error: { code: 'server_error' } } })],
    ['responses', created],
    [
      'messages',
      event({ type: 'message_start' }) + emptyText + event({ type: 'ping' }) + failed({ type: 'overloaded_error' }),
    ],
    ['chat/completions', event({ choices: [] }) + chunk({ role: 'assistant', content: '' }) + failed({ code: 502 })],
    ['chat/completions', chunk({ role: 'assistant' }) + chunk({}, 'error')],
  ])('replaces a stream of %s that fails before its first content (%#)', async (api, stream) => {
    first.scripts.push(events(stream));
    second.scripts.push(events(created, delta, completed));
    expect(
      await (await post(api, { model: chain(), stream: true, stream_options: { include_usage: true } })).text(),
    ).toBe(created + delta + completed);
  });

  it.each([
    [400, 'Your credit balance is too low to access the API.', 200],
    [400, 'You have reached your specified API usage limits.', 200],
    [400, 'API key not valid.', 200],
    [413, 'Request too large for model m on tokens per minute', 200],
    [400, 'temperature is out of range', 400],
  ])('turns %i "%s" into %i', async (status, message, expected) => {
    first.scripts.push(json({ error: { type: 'invalid_request_error', message } }, status));
    expect((await post('messages', { model: chain() })).status).toBe(expected);
  });

  it.each([
    [chain(), 'Request too large for m on tokens per min', 2],
    ['only', 'Slow down', 2],
    [chain(), 'Slow down', 1],
  ])('after a 429 of %s with "%s", the target has seen %i of 2 requests', async (model, message, seen) => {
    first.scripts.push(json({ error: { code: 'rate_limit_exceeded', message } }, 429));
    await post('chat/completions', { model });
    expect([(await post('chat/completions', { model })).status, first.requests.length]).toEqual([200, seen]);
  });
});

describe('errors', () => {
  it.each([
    [created + failed(tooLong), tooLong.code],
    [created + delta + failed(tooLong), tooLong.code],
    [created + delta, 'provider_unavailable'],
  ])('end a stream of responses with numbered events (%#)', async (stream, code) => {
    first.scripts.push(events(stream));
    const all = await eventsOf(await post('responses', { model: chain(), stream: true }));
    expect(all.map((one) => one.sequence_number)).toEqual([...all.keys()]);
    expect(all.slice(-2)).toMatchObject([
      { type: 'error', code, error: { code } },
      { type: 'response.failed', response: { id: 'r1', error: { code } } },
    ]);
    expect(second.requests).toEqual([]);
  });

  it("keep the provider's fields, but not its key", async () => {
    first.scripts.push(events(chunk({ content: 'a' }), failed({ ...tooLong, more: 'canary-first' })));
    const all = await eventsOf(await post('chat/completions', { stream: true }));
    expect(all.at(-1)).toMatchObject({ error: { ...tooLong, more: '<redacted>' } });
  });

  it('keep their code in a translation', async () => {
    first.scripts.push(json({ error: tooLong }, 400));
    expect(await (await post('messages', { model: 'qwen' })).json()).toMatchObject({
      error: { message: 'too long', details: { error_code: tooLong.code } },
    });
  });

  it('do not include a client or a provider that leaves after the last event', async () => {
    first.scripts.push(events(created + delta + completed, new Promise(() => {})));
    await (await post('left/responses', { stream: true })).body?.cancel();
    const line = await world.logged('/left/responses');
    expect(line).toMatchObject({ 'gen_ai.usage.input_tokens': 9 });
    expect(JSON.stringify(line)).not.toMatch(/easegress\.ai\.(error|usage)/);
    first.scripts.push(events(delta + completed, (response) => response.destroy()));
    expect(await (await post('responses', { stream: true })).text()).toBe(delta + completed);
  });
});

describe('models that a request names outside of `model`', () => {
  it.each([
    '"tools":[{"type":"advisor_20260301","model":"NAME"}]',
    '"Tools":[{"MOD\\u0045L":"NAME"}]',
    '"tools":[{"type":"openrouter:advisor","parameters":{"model":"NAME"}}]',
    '"models":["NAME"]',
    '"messages":[{"content":"a"},{"content":[{"tool":{"definition":{"model":"NAME"}}}]}]',
    '"input":[{"tools":[{"svg":{"model":"NAME"}}]}]',
  ])('are checked and renamed in %s', async (field) => {
    const body = (name: string) => `{${field.replace('NAME', name)},"model":"only"}`;
    expect((await post('messages', body('chain'), 'few')).status).toBe(403);
    expect((await post('messages', body('unlisted'))).status).toBe(404);
    expect((await post('messages', body('qwen'))).status).toBe(400);
    await post('messages', body('only'), 'few');
    expect(first.requests).toMatchObject([
      { url: '/anthropic/v1/messages', body: body('only').replaceAll('only', 'real') },
    ]);
  });

  it('cost their own price, and need one for a budget in dollars', async () => {
    const advised = (path: string, model: string) => post(path, { model: 'cheap', tools: [{ model }] }, 'paying');
    await expect
      .poll(async () => (await advised('messages', 'only')).text())
      .toContain('price of this model is unknown');
    const iterations = [{ type: 'advisor_message', model: 'big', input_tokens: 2000 }];
    first.scripts.push(json({ usage: { input_tokens: 1000, iterations } }));
    await advised('priced/messages', 'dear');
    expect(await world.logged('/priced/messages')).toMatchObject({ 'easegress.ai.cost_usd': 0.201 });
  });

  it("are not confused with a tool's own arguments", async () => {
    const tools = [{ name: 'car', input_schema: { properties: { model: { type: 'string' } } } }];
    const messages = [{ role: 'assistant', content: [{ type: 'tool_use', input: { model: 'T' } }] }];
    expect((await post('messages', { tools, messages }, 'few')).status).toBe(200);
  });
});

it.each([undefined, null, 'gpt-3.5-turbo'])("takes the model from Azure's path if the body has %s", async (model) => {
  await post('openai/deployments/only/chat/completions?api-version=1', { model }, 'few');
  expect(sent()).toEqual({ model: 'real', messages: [hi] });
  expect((await post('openai/deployments/qwen/chat/completions', { model }, 'few')).status).toBe(403);
});

it('sets and removes the fields that a target names', async () => {
  await post('responses', '{"model":"edited","Store":true,"top_p":1,"seed":12345678901234567891}');
  expect(first.requests[0]?.body).toBe('{"model":"edited","seed":12345678901234567891,"store":false}');
});

describe('translation', () => {
  const tools = [{ name: 'f', input_schema: {} }];

  it('has one system message, without the billing line', async () => {
    const system = ['x-anthropic-billing-header: cch=1;', 'Be brief.'].map((text) => ({ type: 'text', text }));
    await post('messages', { model: 'qwen', system, messages: [hi, { role: 'system', content: 'Later' }] });
    expect(sent().messages).toEqual([
      { role: 'system', content: 'Be brief.' },
      { role: 'user', content: 'Hi\n\nLater' },
    ]);
  });

  it("gives Mistral's models their order of roles and their IDs", async () => {
    const call = { role: 'assistant', content: [{ type: 'tool_use', id: 'toolu_1', name: 'f' }] };
    const result = { role: 'user', content: [{ type: 'tool_result', tool_use_id: 'toolu_1' }] };
    await post('messages', { model: 'devstral', messages: [call, result, hi] });
    const [{ tool_calls }, ...others] = sent().messages;
    expect(tool_calls[0].id).toMatch(/^[a-z\d]{9}$/);
    expect(others).toMatchObject([{ tool_call_id: tool_calls[0].id }, { role: 'assistant' }, hi]);
  });

  it.each(['reasoning', 'reasoning_content'])(
    'sends reasoning back to the provider in its own field, %s',
    async (field) => {
      first.scripts.push(json(completion({ content: 'a', [field]: 'Hm' })));
      const { content } = JSON.parse(await (await post('messages', { model: 'qwen' })).text());
      expect(content[1]).toEqual({ type: 'text', text: 'a' });
      await post('messages', { model: 'qwen', messages: [{ role: 'assistant', content }] });
      expect(sent().messages).toEqual([{ role: 'assistant', content: 'a', [field]: 'Hm' }]);
    },
  );

  it.each([
    ['gpt-5.6', tools, 'none'],
    ['gpt-5.6', [], 'low'],
    ['qwen', tools, 'low'],
  ])('asks %s with %j for the effort %s', async (model, offered, effort) => {
    await post('messages', { model, tools: offered, output_config: { effort: 'low' } });
    expect(sent().reasoning_effort).toBe(effort);
  });

  it('refuses a thread so that SDKs go on without one', async () => {
    expect(await (await post('messages', { model: 'qwen', thread: { type: 'create' } })).json()).toMatchObject({
      error: { details: { error_code: 'thread_unsupported_request' } },
    });
  });
});
