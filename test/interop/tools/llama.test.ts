// The official clients of OpenAI and Anthropic, through the AI gateway to llama.cpp with a small model. The server speaks both
// formats, so its own answers show what a translation must give. The model is too small to choose tools.

import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import Anthropic from '@anthropic-ai/sdk';
import OpenAI from 'openai';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { loadAll } from 'js-yaml';
import { type Mapping, setMember } from '#proxy/common/primitives/mapping.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { Program } from '#test/support/program.ts';
import { startModelProvider } from '#test/support/servers/model-provider.ts';

const root = join(import.meta.dirname, '../../..');
const installed = execFileSync(join(root, 'hack/install/test-servers/llama.sh'), { encoding: 'utf8' }).trim();
const stack = new AsyncDisposableStack();
const [llamaPort, port] = [await reservePort(), await reservePort()];
const urlOf = (at: number): string => `http://127.0.0.1:${at}`;

const clientsOf = (at: number, apiKey: string, model: string) => ({
  model,
  openai: new OpenAI({ baseURL: `${urlOf(at)}/v1`, apiKey, maxRetries: 0 }),
  anthropic: new Anthropic({ baseURL: urlOf(at), apiKey, authToken: null, maxRetries: 0 }),
});
type Clients = ReturnType<typeof clientsOf>;

const direct = clientsOf(llamaPort, 'key-of-server', 'smol');
const passed = clientsOf(port, 'key-of-team', 'passed');
const translated = clientsOf(port, 'key-of-team', 'translated');
const question = 'What is the capital of France?';
const ask = { max_tokens: 12, messages: [{ role: 'user' as const, content: question }] };

/** Without sampling and without a cache of prompts, equal prompts get equal answers and equal usage. */
async function startLlama(at: number, more: readonly string[] = []): Promise<Program> {
  const flags = `--host 127.0.0.1 --port ${at} --offline --no-ui --alias smol --threads 1 --parallel 1 --ctx-size 512
    --temp 0 --no-cache-prompt --cache-ram 0 --embeddings --pooling mean`.split(/\s+/);
  flags.push('--model', join(installed, 'model.gguf'), ...more);
  const dir = stack.use(mkdtempDisposableSync(join(tmpdir(), 'llama-'))).path;
  const program = stack.use(new Program('llama', join(installed, 'bin/llama-server'), flags, dir));
  await vi.waitUntil(
    async () => {
      await program.check();
      return (await fetch(`${urlOf(at)}/health`).catch(() => null))?.ok;
    },
    { timeout: 100_000, interval: 200 },
  );
  return program;
}

beforeAll(async () => {
  const provider = { providerType: 'openai', baseURL: urlOf(llamaPort), apiKey: 'key-of-server' };
  const objects = manifest(
    object('AIGatewayController', 'models', {
      providers: [
        { ...provider, name: 'passed', formats: ['openai', 'anthropic'] },
        { ...provider, name: 'translated' },
      ],
      models: ['passed', 'translated'].map((name) => ({ name, targets: [{ provider: name, model: 'smol' }] })),
      consumers: [{ name: 'team', keys: ['key-of-team'] }],
    }),
    server('web', port, [route('/v1/', 'ai')]),
    pipeline('ai', [{ name: 'ai', kind: 'AIGatewayProxy' }]),
  );
  await startLlama(llamaPort, ['--api-key', 'key-of-server']);
  stack.use(await startWorld({ manifests: { 'ai.yaml': objects }, threads: 0 }));
});
afterAll(() => stack.disposeAsync());

/** The answer or all its events as JSON, without IDs and times. */
async function comparable(answer: object): Promise<string> {
  const whole =
    Symbol.asyncIterator in answer ? await Readable.from(answer as AsyncIterable<unknown>).toArray() : answer;
  return JSON.stringify(whole, (name, value: unknown) =>
    /^(id|item_id|created|\w+_at|timings)$/.test(name) ? undefined : value,
  );
}

describe.each([false, true])('with stream: %s', (stream) => {
  it.each<[string, (clients: Clients) => Promise<object>]>([
    ['chat', ({ openai, model }) => openai.chat.completions.create({ ...ask, model, stream })],
    [
      'completions',
      ({ openai, model }) =>
        openai.completions.create({ model, prompt: 'The capital of France is', max_tokens: 4, stream }),
    ],
    [
      'responses',
      ({ openai, model }) => openai.responses.create({ model, input: question, max_output_tokens: 12, stream }),
    ],
    ['messages', ({ anthropic, model }) => anthropic.messages.create({ ...ask, model, stream })],
  ])('passes %s on', async (_, call) => {
    const own = await comparable(await call(direct));
    expect(own).toContain('Paris');
    expect(await comparable(await call(passed))).toBe(own);
  });

  it("gives the server's refusal to both clients", async () => {
    const long = { ...ask, stream, messages: [{ role: 'user' as const, content: question.repeat(100) }] };
    const refusal = { status: 400, message: expect.stringContaining('context size') as string };
    await expect(passed.openai.chat.completions.create({ ...long, model: 'passed' })).rejects.toMatchObject(refusal);
    for (const { anthropic, model } of [passed, translated])
      await expect(anthropic.messages.create({ ...long, model })).rejects.toMatchObject(refusal);
  });
});

it.each<[string, (clients: Clients) => Promise<object>]>([
  ['embeddings', ({ openai, model }) => openai.embeddings.create({ model, input: ['one', 'two'] })],
  ['count_tokens', ({ anthropic, model }) => anthropic.messages.countTokens({ model, messages: ask.messages })],
  [
    'the usage of a stream',
    ({ openai, model }) =>
      openai.chat.completions.create({ ...ask, model, stream: true, stream_options: { include_usage: true } }),
  ],
])('passes %s on', async (_, call) => {
  const own = await comparable(await call(direct));
  expect(own).toMatch(/_tokens":[1-9]/);
  expect(await comparable(await call(passed))).toBe(own);
});

it('lists the models for both clients, and estimates tokens where it translates', async () => {
  const { openai, anthropic, model } = translated;
  for (const { models } of [openai, anthropic])
    expect((await models.list()).data).toMatchObject([{ id: 'passed' }, { id: 'translated' }]);
  expect((await anthropic.messages.countTokens({ model, messages: ask.messages })).input_tokens).toBeGreaterThan(7);
});

it.each<[string, Partial<Anthropic.MessageCreateParamsNonStreaming>]>([
  ['a question', {}],
  ['a limit of tokens', { max_tokens: 3, system: [{ type: 'text', text: 'Be brief.' }] }],
  ['a stop sequence', { system: 'Be brief.', stop_sequences: ['Paris'] }],
  ['an answer that is begun', { messages: [...ask.messages, { role: 'assistant', content: 'It is' }] }],
  // The server's own stream lacks `message_start` if the answer begins with such a character.
  ['other scripts', { messages: [{ role: 'user', content: [{ type: 'text', text: 'What does 你好 mean?' }] }] }],
  [
    'the result of a tool',
    {
      tools: [{ name: 'atlas', input_schema: { type: 'object', properties: { country: { type: 'string' } } } }],
      messages: [
        ...ask.messages,
        { role: 'assistant', content: [{ type: 'tool_use', id: 'a', name: 'atlas', input: { country: 'France' } }] },
        { role: 'user', content: [{ type: 'tool_result', tool_use_id: 'a', content: 'Paris' }] },
      ],
    },
  ],
])("translates %s into the server's own answer, streamed or not", async (_, more) => {
  for (const stream of [false, true]) {
    const answerOf = ({ anthropic: { messages }, model }: Clients): Promise<Anthropic.Message> =>
      stream ? messages.stream({ ...ask, ...more, model }).finalMessage() : messages.create({ ...ask, ...more, model });
    const { content, model, role, stop_reason, usage } = await answerOf(direct);
    expect(content).toMatchObject([{ type: 'text' }]);
    expect(await answerOf(translated)).toMatchObject({ content, model, role, stop_reason, usage });
  }
});

it('translates a JSON schema, which the server enforces', async () => {
  const schema = {
    type: 'object',
    properties: { city: { enum: ['Lyon'] } },
    required: ['city'],
    additionalProperties: false,
  };
  const output_config = { format: { type: 'json_schema' as const, schema } };
  const answer = translated.anthropic.messages.stream({ ...ask, model: 'translated', max_tokens: 40, output_config });
  expect(JSON.parse(await answer.finalText())).toEqual({ city: 'Lyon' });
});

it('serves the sample from the local model, and from the other provider once that has ended', async () => {
  const [localPort, samplePort] = [await reservePort(), await reservePort()];
  const local = await startLlama(localPort);
  using hosted = await startModelProvider();
  const documents = loadAll(readFileSync(join(root, 'config/ai-sample/chat.yaml'), 'utf8')) as Mapping[];
  const urls = [urlOf(localPort), hosted.url];
  for (const [index, url] of urls.entries()) setMember(documents, [0, 'providers', index, 'baseURL'], url);
  setMember(documents, [2, 'port'], samplePort);
  // No provider may keep its default URL.
  expect(documents).toMatchObject([
    { providers: urls.map((baseURL) => ({ baseURL })) },
    { kind: 'Pipeline' },
    { kind: 'HTTPServer' },
  ]);
  stack.use(
    await startWorld({
      manifests: { 'chat.yaml': manifest(...documents), 'openai.key': 'key-in-file\n' },
      threads: 0,
    }),
  );
  const { openai, model } = clientsOf(samplePort, 'unused', 'chat');
  const answer = async () => (await openai.chat.completions.create({ ...ask, model })).choices[0]?.message.content;

  expect(await answer()).toContain('Paris');
  await local[Symbol.asyncDispose]();
  expect(await answer()).toBe('Hello');
  expect(hosted.requests).toMatchObject([
    { headers: { authorization: 'Bearer key-in-file' }, body: expect.stringContaining('"gpt-5-mini"') as string },
  ]);
});
