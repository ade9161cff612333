// The official clients of OpenAI and Anthropic, through a gateway to scripted providers.

import { once } from 'node:events';
import { gzipSync } from 'node:zlib';
import Anthropic from '@anthropic-ai/sdk';
import { SignJWT } from 'jose';
import OpenAI from 'openai';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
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

const [first, second, port] = await Promise.all([startModelProvider(), startModelProvider(), reservePort()]);
const ai = { name: 'ai', kind: 'AIGatewayProxy' };
const chain = (name: string, provider: string) => ({
  name,
  targets: [{ provider, model: `${name}-1` }],
  fallback: [{ provider: 'second', model: 'real-2' }],
});
const secret = 'ab'.repeat(32);
const objects = manifest(
  { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'keys' }, stringData: { first: 'canary-first\n' } },
  object('AIGatewayController', 'models', {
    providers: [
      {
        name: 'first',
        providerType: 'openai',
        baseURL: first.url,
        apiKey: { valueFrom: { secretKeyRef: { name: 'keys', key: 'first' } } },
        headers: { 'X-Project': 'one' },
      },
      { name: 'second', providerType: 'azure', baseURL: second.url, apiKey: 'canary-second', deploymentID: 'shop' },
      { name: 'claude', providerType: 'anthropic', baseURL: first.url, apiKey: 'canary-claude' },
      { name: 'hasty', providerType: 'ollama', baseURL: first.url, idleTimeout: '2s' },
      {
        name: 'retried',
        providerType: 'ollama',
        baseURL: first.url,
        retryPolicy: 'twice',
        circuitBreakerPolicy: 'fuse',
      },
      { name: 'down', providerType: 'ollama', baseURL: `http://127.0.0.1:${await reservePort()}` },
    ],
    resilience: [
      { name: 'twice', kind: 'Retry', maxAttempts: 2, waitDuration: '1ms', retryNonIdempotent: true },
      { name: 'fuse', kind: 'CircuitBreaker', slidingWindowSize: 1, waitDurationInOpenState: '10m' },
    ],
    models: [
      ...['chat', 'rests'].map((name) => chain(name, 'first')),
      ...['hasty', 'retried', 'down'].map((name) => chain(name, name)),
      { name: 'claude-*', targets: [{ provider: 'claude' }] },
      { name: 'dated', targets: [{ provider: 'second', model: 'dated-2' }] },
      { name: 'both', targets: [{ provider: 'first' }, { provider: 'second' }] },
    ],
    identityClaim: 'groups',
    consumers: [
      { name: 'all', keys: ['canary-all'] },
      { name: 'few', keys: ['canary-few'], identities: ['interns'], models: ['chat'] },
    ],
  }),
  server('web', port, [
    route('/v1', 'ai'),
    route('/quick', 'quick'),
    route('/login/', 'login', { rewriteTarget: '/' }),
  ]),
  pipeline('ai', [ai]),
  pipeline('quick', [{ ...ai, keepAliveInterval: '20ms' }]),
  pipeline('login', [
    { name: 'login', kind: 'Validator', jwt: { algorithm: 'HS256', secret } },
    { name: 'cache', kind: 'Cache' },
    ai,
    { name: 'gzip', kind: 'ResponseAdaptor', compress: 'gzip' },
  ]),
);
const world = await startWorld({ manifests: { 'ai.yaml': objects }, threads: 0 });
const base = `http://127.0.0.1:${port}`;
const openai = new OpenAI({ baseURL: `${base}/v1`, apiKey: 'canary-all', maxRetries: 0 });
const anthropic = new Anthropic({ baseURL: base, apiKey: 'canary-all', authToken: null, maxRetries: 0 });
const ask = { model: 'chat', max_tokens: 9, messages: [{ role: 'user' as const, content: 'Hi' }] };
const post = (path: string, body: string | object, headers = {}) =>
  fetch(base + path, {
    method: 'POST',
    body: typeof body === 'string' ? body : JSON.stringify(body),
    headers: { 'X-Api-Key': 'canary-all', ...headers },
  });
const sent = (index = 0): unknown => JSON.parse(first.requests[index]?.body ?? '');
const hello = chunk({ role: 'assistant', content: 'Hel' });
const rest = chunk({ content: 'lö' }) + chatEnd;
const never = new Promise(() => {});
const failure = (message: string) => ({ error: { message } });
const streams = {
  chat: (model = 'chat') => openai.chat.completions.stream({ ...ask, model }),
  messages: (model = 'chat') => anthropic.messages.stream({ ...ask, model }),
};

beforeEach(() => {
  for (const { scripts, requests } of [first, second]) scripts.length = requests.length = 0;
});
afterAll(async () => {
  for (const provider of [first, second]) provider[Symbol.dispose]();
  await world[Symbol.asyncDispose]();
});

describe('requests that need no translation', () => {
  it('changes only the model, the key and the request for usage', async () => {
    const body = (model: string, more = '') =>
      `{ "seed":12345678901234567891, "model" : "${model}","bias":{"b":1,"2":1.0},"stream":true${more} }`;
    first.scripts.push(events(hello, rest));
    const response = await post('/v1/chat/completions?key=1', body('chat'), {
      Cookie: 'a=1',
      'X-Project': 'two',
      'X-Model': 'other',
    });
    expect(await response.text()).toBe((hello + rest).replace(event({ choices: [], usage }), ''));
    const headers = { authorization: 'Bearer canary-first', 'x-project': 'one', host: `127.0.0.1:${first.port}` };
    expect(first.requests).toMatchObject([
      { url: '/v1/chat/completions', headers, body: body('chat-1', ',"stream_options":{"include_usage":true}') },
    ]);
    expect(Object.keys(first.requests[0]?.headers ?? {}).join()).not.toMatch(/cookie|api-key|model|forwarded/);
  });

  it("keeps Anthropic's headers, cache marks and signatures", async () => {
    const thinking = { type: 'thinking' as const, thinking: '', signature: 'c2ln' };
    const parts = [
      { type: 'message_start', message: { content: [], usage: { input_tokens: 3, output_tokens: 1 } } },
      { type: 'content_block_start', index: 0, content_block: thinking },
      { type: 'content_block_stop', index: 0 },
      { type: 'message_stop' },
    ];
    first.scripts.push(events(...parts.map(event)), json({ input_tokens: 7 }));
    const request = {
      ...ask,
      model: 'claude-x',
      system: [{ type: 'text' as const, text: 'a', cache_control: { type: 'ephemeral' as const } }],
    };
    expect(
      (await anthropic.messages.stream(request, { headers: { 'anthropic-beta': 'b' } }).finalMessage()).content,
    ).toEqual([thinking]);
    expect(sent()).toEqual({ ...request, stream: true });
    expect(first.requests[0]?.headers).toMatchObject({
      'x-api-key': 'canary-claude',
      'anthropic-beta': 'b',
      'anthropic-version': '2026-10-21',
    });
    expect(await anthropic.messages.countTokens(request)).toEqual({ input_tokens: 7 });
    expect((await anthropic.messages.countTokens(ask)).input_tokens).toBeGreaterThan(10);
  });

  it('takes a request of 20 MB and embeddings of 12 MB, and refuses more before it is sent', async () => {
    const embedding = Buffer.alloc(9_000_000).toString('base64');
    first.scripts.push(json({ data: [{ embedding }], usage: { prompt_tokens: 5 } }));
    const { data } = await openai.embeddings.create({ model: 'chat', input: 'word '.repeat(4_000_000) });
    expect(data[0]?.embedding).toHaveLength(2_250_000);
    const head =
      'POST /v1/messages HTTP/1.1\r\nHost: a\r\nX-Api-Key: canary-all\r\nConnection: close\r\nContent-Length: 21000000\r\n\r\n';
    expect(await world.ask(port, head)).toMatchObject({
      status: 413,
      body: expect.stringContaining('request_too_large') as string,
    });
  });

  it('does not count a request against the memory share while its answer streams', async () => {
    const gate = Promise.withResolvers<void>();
    const responses: Response[] = [];
    for (let turn = 0; turn < 8; turn++) {
      first.scripts.push(events(hello, gate.promise, rest));
      responses.push(await post('/v1/chat/completions', { ...ask, stream: true, user: 'word '.repeat(4_000_000) }));
    }
    gate.resolve();
    for (const response of responses) expect(await response.text()).toContain('[DONE]');
  });

  it('understands gzip, and hides a key that the provider quotes', async () => {
    const zipped =
      (status: number, type: string, body: string): Script =>
      (response) =>
        response.writeHead(status, { 'Content-Type': type, 'Content-Encoding': 'gzip' }).end(gzipSync(body));
    const refusal = zipped(400, 'application/json', JSON.stringify(failure('not for canary-first')));
    first.scripts.push(zipped(200, 'text/event-stream', hello + rest), refusal, refusal);
    expect(await streams.chat().finalContent()).toBe('Hellö');
    await expect(openai.chat.completions.create(ask)).rejects.toThrow('400 not for <redacted>');
    await expect(anthropic.messages.create(ask)).rejects.toMatchObject({
      error: { type: 'error', error: { type: 'invalid_request_error', message: 'not for <redacted>' } },
    });
    expect(second.requests).toEqual([]);
  });
});

describe.each(Object.entries(streams))('a stream of %s', (_, open) => {
  it('has its first event before the provider sends the second', async () => {
    const gate = Promise.withResolvers<void>();
    first.scripts.push(events(hello, gate.promise, rest));
    const all: unknown[] = [];
    for await (const part of open()) if (all.push(part) > 0) gate.resolve();
    expect(JSON.stringify(all)).toMatch(/Hel.*lö/);
  });

  it.each<[string, Script | Promise<unknown> | string]>([
    ['cut', (response) => response.destroy()],
    ['ended in an event', 'data: {"cho'],
    ['failed', event(failure('the provider is overloaded'))],
    ['stalled', never],
  ])('ends with an error and no second answer if it has %s after content', async (how, end) => {
    first.scripts.push(events(hello, end));
    await expect(open(how === 'stalled' ? 'hasty' : 'chat').done()).rejects.toThrow('the provider');
    expect(second.requests).toEqual([]);
  });

  it('goes to the next target if the first event is an error, and sends no event of the failed one', async () => {
    first.scripts.push(events(': waiting\n\n', event({ type: 'error', error: { type: 'overloaded_error' } })));
    second.scripts.push(events(hello, rest));
    expect(JSON.stringify(await open().finalMessage())).toContain('Hellö');
    expect(second.requests).toMatchObject([
      {
        url: '/openai/deployments/shop/chat/completions?api-version=2024-10-21',
        headers: { 'api-key': 'canary-second' },
      },
    ]);
    expect(JSON.stringify(second.requests)).not.toMatch(/canary-(first|all)|x-project|chat-1/);
  });

  it('cancels the provider when the client leaves', async () => {
    const closed = Promise.withResolvers<unknown>();
    first.scripts.push(events((response) => closed.resolve(once(response, 'close')), hello, never));
    for await (const part of open()) if (part) break;
    await expect(closed.promise).resolves.toBeDefined();
  });
});

it.each([
  [events(hello, rest), /^(: keep-alive\n\n)+data: .*Hel/],
  [json(failure('no'), 500), /^(: keep-alive\n\n)+data: \{"error".*\n\n$/],
])('comments keep a silent stream alive, and it can still fall back (%#)', async (last, expected) => {
  const gate = Promise.withResolvers<void>();
  first.scripts.push((response) => gate.promise.then(() => json(failure('no'), 503)(response)));
  second.scripts.push(last);
  const response = await post('/quick/chat/completions', { ...ask, stream: true });
  gate.resolve();
  expect(response.status).toBe(200);
  expect(await response.text()).toMatch(expected);
});

describe('translation', () => {
  const call = (index: number, text: string, id?: string, more = {}) => ({
    index,
    id,
    function: { name: id && `tool_${id}`, arguments: text },
    ...more,
  });
  const calls = (...all: object[]) => chunk({ tool_calls: all });

  it.each([
    ['in one chunk', [calls(call(0, '{"n":1}', 'a'), call(1, '{"n":2}', 'b'))]],
    [
      'interleaved',
      [
        calls(call(3, '', 'a')),
        calls(call(4, '{"n"', 'b')),
        calls(call(3, '{"n":1')),
        calls(call(4, ':2}')),
        calls(call(3, '}')),
      ],
    ],
    ['with one index', [calls(call(0, '{"n":1}', 'a')), calls(call(0, '{"n":2}', 'b'))]],
  ])('keeps parallel tool calls apart: %s', async (_, parts) => {
    first.scripts.push(events(...parts, chatEnd));
    expect(await streams.messages().finalMessage()).toMatchObject({
      content: ['a', 'b'].map((id, at) => ({ type: 'tool_use', id, name: `tool_${id}`, input: { n: at + 1 } })),
      stop_reason: 'tool_use',
      usage: { input_tokens: 1, cache_read_input_tokens: 36, output_tokens: 5 },
    });
  });

  it('gives the same message streamed or not, and returns reasoning, signatures and results in the next turn', async () => {
    const signed = { extra_content: { google: { thought_signature: 'c2ln' } } };
    const tool_calls = [call(0, '{}', 'functions.f:0', signed), call(1, '', 'b')];
    first.scripts.push(
      events(chunk({ reasoning_content: 'Hm' }), hello, chunk({ tool_calls }), chatEnd),
      json(completion({ reasoning_content: 'Hm', content: 'Hel', tool_calls })),
    );
    const message = await streams.messages().finalMessage();
    expect(message.content.map(({ type }) => type)).toEqual(['thinking', 'text', 'tool_use', 'tool_use']);
    expect(message.content[2]).toMatchObject({ id: expect.stringMatching(/^[\w-]+$/) });
    expect(message).toMatchObject({ ...(await anthropic.messages.create(ask)) });
    const image = { type: 'image', source: { type: 'base64', media_type: 'image/png', data: 'AA==' } } as const;
    const results = message.content.flatMap((block) =>
      block.type === 'tool_use'
        ? [{ type: 'tool_result' as const, tool_use_id: block.id, content: block.id === 'b' ? [image] : 'ok' }]
        : [],
    );
    const next = () =>
      anthropic.messages.create({
        ...ask,
        system: 'Be brief',
        messages: [
          { role: 'assistant', content: message.content },
          { role: 'user', content: results },
        ],
      });
    await Promise.all([next(), next()]);
    expect(first.requests[2]?.body).toBe(first.requests[3]?.body);
    expect(sent(2)).toMatchObject({
      max_tokens: 9,
      messages: [
        { role: 'system', content: 'Be brief' },
        {
          role: 'assistant',
          content: 'Hel',
          reasoning_content: 'Hm',
          tool_calls: [{ id: 'functions.f:0', ...signed }, { id: 'b' }],
        },
        { role: 'tool', tool_call_id: 'functions.f:0', content: 'ok' },
        { role: 'tool', tool_call_id: 'b' },
        { role: 'user', content: [{ image_url: { url: 'data:image/png;base64,AA==' } }] },
      ],
    });
  });

  it('does not turn a failure in the finish reason into a success', async () => {
    first.scripts.push(events(hello, chunk({}, 'error')));
    await expect(streams.messages().done()).rejects.toThrow('broke off its answer (error)');
  });

  it('drops billing and cache hints, and caps the reasoning effort at `high`', async () => {
    await anthropic.messages.create({ ...ask, speed: 'standard', output_config: { effort: 'xhigh' } });
    expect(sent()).toEqual({ ...ask, model: 'chat-1', reasoning_effort: 'high' });
  });

  it('offers only the tool that must be called', async () => {
    const tools = ['a', 'b'].map((name) => ({ name, input_schema: { type: 'object' as const, title: name } }));
    await anthropic.messages.create({ ...ask, tools, tool_choice: { type: 'tool', name: 'b' } });
    expect(sent()).toMatchObject({
      tool_choice: 'required',
      tools: [{ function: { name: 'b', parameters: { title: 'b' } } }],
    });
  });

  it("passes a tool's schema unchanged", async () => {
    const schema = '{"properties": {"b":{},"1":{"maximum":9223372036854775807}}}';
    await post(
      '/v1/messages',
      `{"model":"chat","messages":[],"tool_choice":{"type":"any"},"tools":[{"name":"t","input_schema":${schema}}]}`,
    );
    expect(first.requests[0]?.body).toContain(schema);
    expect(sent()).toMatchObject({ tool_choice: 'required', tools: [{ type: 'function', function: { name: 't' } }] });
  });

  it.each<[string, object]>([
    ['top_k', { top_k: 3 }],
    ['tools', { tools: Array.from({ length: 4097 }, () => ({ name: 'a', input_schema: {} })) }],
    ['tool_choice.name', { tool_choice: { type: 'tool', name: 'absent' } }],
    ['tools[0].type', { tools: [{ type: 'web_search_20250305', name: 'web_search' }] }],
    ['messages[0].content[0].type', { messages: [{ role: 'user', content: [{ type: 'document' }] }] }],
  ])('refuses %s by name', async (field, more) => {
    await expect(anthropic.messages.create({ ...ask, ...more })).rejects.toMatchObject({
      status: 400,
      message: expect.stringContaining(`\`${field}\``) as string,
    });
  });
});

describe('fallback', () => {
  const counts = () => [first.requests.length, second.requests.length];

  it('skips a target during the cooldown after its 429', async () => {
    first.scripts.push(
      json(failure('slow down'), 429, { 'Retry-After': '500' }),
      json(failure('slow down'), 429, { 'Retry-After': '500' }),
    );
    for (let turn = 0; turn < 3; turn++) await openai.chat.completions.create({ ...ask, model: 'rests' });
    expect(counts()).toEqual([1, 3]);
    for (let turn = 0; turn < 2; turn++) {
      const { status, headers } = await post('/v1/messages', { ...ask, model: 'claude-busy' });
      expect([status, Number(headers.get('retry-after')) > 300, ...counts()]).toEqual([429, true, 2, 3]);
    }
  });

  it('tells the client of a translated call to wait until the date that the provider has named', async () => {
    second.scripts.push(
      json(failure('slow down'), 429, { 'Retry-After': new Date(Date.now() + 500_000).toUTCString() }),
    );
    const { status, headers } = await post('/v1/messages', { ...ask, model: 'dated' });
    expect([status, Number(headers.get('retry-after')) > 300]).toEqual([429, true]);
  });

  it('happens after retries, an open breaker and a refused connection', async () => {
    first.scripts.push(json({}, 500), json({}, 500));
    for (const model of ['retried', 'retried', 'down']) await openai.chat.completions.create({ ...ask, model });
    expect(counts()).toEqual([2, 3]);
  });

  it('returns a conversation to the target that issued it', async () => {
    for (let turn = 0; turn < 12; turn++) await openai.responses.create({ model: 'both', input: 'Hi' });
    expect(counts()).toContain(12);
    first.scripts.push(json(failure('previous response not found'), 400));
    second.scripts.push(json({ id: 'resp_2' }));
    expect(await openai.responses.create({ model: 'chat', input: 'Hi', previous_response_id: 'resp_1' })).toEqual({
      id: 'resp_2',
    });
  });
});

describe('access', () => {
  it('needs a key, and an allowed model', async () => {
    await expect(openai.withOptions({ apiKey: 'wrong' }).models.list()).rejects.toMatchObject({
      status: 401,
      code: 'invalid_api_key',
    });
    const few = anthropic.withOptions({ apiKey: 'canary-few' });
    expect((await few.models.list()).data).toMatchObject([{ type: 'model', id: 'chat' }]);
    await expect(few.messages.create({ ...ask, model: 'both' })).rejects.toMatchObject({
      status: 403,
      error: { error: { type: 'permission_error' } },
    });
    await expect(openai.completions.create({ model: 'none', prompt: '' })).rejects.toMatchObject({
      status: 404,
      code: 'model_not_found',
    });
    expect((await post('/v1/messages', ask, { 'X-Api-Key': '', 'X-AUTH-USER': 'interns' })).status).toBe(401);
    expect(first.requests).toEqual([]);
  });

  it('works with a login, a rewrite, the cache and compression', async () => {
    const as = async (group: string) => {
      const apiKey = await new SignJWT({ groups: ['x', group] })
        .setProtectedHeader({ alg: 'HS256' })
        .sign(Buffer.from(secret, 'hex'));
      return openai.withOptions({ baseURL: `${base}/login/v1`, apiKey });
    };
    const intern = await as('interns');
    expect((await intern.models.list()).data).toHaveLength(1);
    await expect((await as('guests')).models.list()).rejects.toMatchObject({ status: 403 });
    const gate = Promise.withResolvers<void>();
    first.scripts.push(events(hello, gate.promise, rest), events(hello, chatEnd));
    for (const expected of ['Hellö', 'Hel'])
      expect(
        await intern.chat.completions
          .stream(ask)
          .on('content', () => gate.resolve())
          .finalContent(),
      ).toBe(expected);
  });

  it('logs no key and no prompt', async () => {
    first.scripts.push(json(failure('canary-prompt is bad'), 400));
    await post('/v1/logged/messages', { ...ask, model: 'claude-canary', system: 'canary-prompt' });
    expect(JSON.stringify([await world.logged('/v1/logged/messages'), world.logs, await world.metrics()])).not.toMatch(
      /canary(?!=)/,
    );
  });
});
