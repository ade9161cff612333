// The parts of the filter that need no sockets. test/integration/ai has the rest.

import { expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { chatEnd, chunk, event } from '#test/support/servers/model-provider.ts';
import { chatApi } from './formats/apis.ts';
import { ClientRequest } from './formats/client-request.ts';
import { EventReader } from './formats/event-reader.ts';
import { membersOf, valueAt } from './formats/json-members.ts';
import { Tokens } from './formats/tokens.ts';
import { orderTargets, type Target } from './providers/models.ts';
import { baseUrlOf, type Format, requestTarget } from './providers/presets.ts';
import { MessageStream } from './translation/stream.ts';

function read(parts: readonly Buffer[], { format = 'openai' as Format, translates = false } = {}) {
  const tokens = new Tokens();
  const reader = new EventReader({
    format,
    tokens,
    hidesUsage: false,
    redact: (text) => text,
    translate: translates ? new MessageStream(tokens).translate : undefined,
  });
  const text = Buffer.concat([...parts.map((part) => reader.read(part)), reader.end()]).toString();
  tokens.complete(99, reader.isFinished);
  return { text, tokens };
}

it.each(['\n', '\r\n'])('reads the same events however the stream is chunked, with the line ending %j', (end) => {
  const bytes = Buffer.from((chunk({ content: 'Grü😀 "error" [DONE]' }) + chatEnd).replaceAll('\n', end));
  expect(read([bytes])).toMatchObject({ text: bytes.toString(), tokens: { input: 37, output: 5, isEstimated: false } });
  for (const translates of [false, true]) {
    const whole = read([bytes], { translates });
    expect(whole.text).toContain('Grü😀');
    for (let at = 1; at < bytes.length; at++)
      expect(read([bytes.subarray(0, at), bytes.subarray(at)], { translates })).toEqual(whole);
    expect(
      read(
        Array.from(bytes, (byte) => Buffer.of(byte)),
        { translates },
      ),
    ).toEqual(whole);
  }
});

it('lets events without content pass when asked to, and then reports an error in the stream', () => {
  const reader = new EventReader({ format: 'openai', tokens: new Tokens(), hidesUsage: false, redact: (text) => text });
  const alive = event({ type: 'keepalive' });
  const passed = (text: string) => reader.read(Buffer.from(text)).toString();
  expect(passed(alive)).toBe('');
  reader.passesOpening = true;
  expect([': comment\n\n', alive, alive, event({ error: 'busy' })].map(passed)).toEqual(['', alive + alive, alive, '']);
  expect(reader.error && reader.finalErrorEvents(chatApi, reader.error)).toMatch(/^data: .*busy/);
  expect(reader.hasContent).toBe(false);
});

const started = {
  type: 'message_start',
  message: { usage: { input_tokens: 3, cache_creation_input_tokens: 12_304, output_tokens: 1 } },
};
const counted = (output_tokens: number) => ({ type: 'message_delta', usage: { output_tokens } });
const response = { error: null, usage: { input_tokens: 4, output_tokens: 2 } };
const compacted = {
  ...response.usage,
  iterations: [
    { type: 'compaction', input_tokens: 900, output_tokens: 50 },
    { type: 'message', ...response.usage },
  ],
};

it.each<[Format, object[], Partial<Tokens>]>([
  [
    'anthropic',
    [started, counted(200), counted(550), { type: 'message_stop' }],
    { input: 12_307, cacheWrite: 12_304, output: 550, isEstimated: false },
  ],
  [
    'anthropic',
    [started, { type: 'content_block_delta', delta: { text: 'x'.repeat(40) } }],
    { input: 12_307, output: 10, isEstimated: true },
  ],
  ['anthropic', [{ type: 'message_delta', usage: compacted }], { input: 904, output: 52 }],
  [
    'anthropic',
    [{ usage: { ...response.usage, iterations: [{ type: 'advisor_message', model: 'dear', input_tokens: 70 }] } }],
    { input: 74, byModel: [{ model: 'dear', tokens: { input: 70 } as Tokens }] },
  ],
  [
    'anthropic',
    [
      {
        usage: {
          ...response.usage,
          iterations: ['message', 'fallback_message'].map((type) => ({ type, ...response.usage })),
        },
      },
    ],
    { input: 8, output: 4 },
  ],
  [
    'openai',
    [{ response: { ...response, tool_usage: { image_gen: { output_tokens: 60 } } } }],
    { input: 4, output: 62 },
  ],
  ['openai', [{ choices: [], x_groq: response }], { input: 4, output: 2 }],
  [
    'openai',
    [{ usage: { prompt_tokens: 9, prompt_tokens_details: { cache_write_tokens: 8 } } }],
    { input: 9, cacheWrite: 8 },
  ],
  ['openai', [{ type: 'response.incomplete', response }], { input: 4, output: 2, isEstimated: false }],
  [
    'openai',
    [{ type: 'response.output_text.delta' }, { type: 'response.failed', response }],
    { input: 4, output: 2, isEstimated: false },
  ],
  [
    'openai',
    [{ choices: [{ delta: { content: 'a' }, finish_reason: 'stop' }] }],
    { input: 99, output: 1, isEstimated: true },
  ],
])('counts the tokens of a stream of %s (%#)', (format, all, expected) => {
  expect(read([Buffer.from(all.map(event).join(''))], { format }).tokens).toMatchObject(expected);
});

it('finds the members that JSON.parse finds, also in damaged text', async () => {
  const damage = fc.string({ unit: fc.constantFrom(...'"\\{}[],: a1'.split('')), maxLength: 3 });
  const property = fc.property(
    fc.dictionary(fc.string(), fc.jsonValue()),
    fc.nat(2),
    fc.nat(60),
    damage,
    (value, indent, at, added) => {
      const text = JSON.stringify(value, null, indent);
      const bytes = Buffer.from(text.slice(0, at + 1) + added + text.slice(at + 1));
      const found = membersOf(bytes);
      const expected = valueAt(bytes, { start: 0, end: bytes.length });
      const entries = found?.members.map((member) => [member.name, valueAt(bytes, member)] as const) ?? [];
      return (
        expected === undefined ||
        (found?.end === bytes.length && JSON.stringify(Object.fromEntries(entries)) === JSON.stringify(expected))
      );
    },
  );
  await fc.assert(property, { numRuns: 5000 });
});

it.each([
  ['{"model":"a","model":"b"}', 'twice'],
  ['{"model":"a","MOD\\u0045L":"b"}', 'twice'],
  ['{"model":"a","ſtream":true}', 'must be spelt'],
  ['{"model":"a","stream":"true"}', 'true or false'],
  ['{"model":"a"}{"model":"b"}', 'not a JSON object'],
  ['{"model":"a', 'not a JSON object'],
  ['{"model":"a","fallbacks":[{"model":"b"}]}', '`fallbacks`'],
  ['{}', '`model`'],
])('refuses %s', (text, message) => {
  expect(() => new ClientRequest(chatApi, Buffer.from(text))).toThrow(message);
});

it('does not estimate an image by its size', () => {
  const estimate = (part: object) =>
    new ClientRequest(chatApi, Buffer.from(JSON.stringify({ model: 'a', part }))).estimateInput();
  expect(estimate({ url: `data:image/png;base64,${'A'.repeat(4e6)}` })).toBeLessThan(2000);
  expect(estimate({ text: 'A'.repeat(4e6) })).toBeGreaterThan(1e6);
});

it('draws targets by weight', () => {
  const targets = [{ weight: 3 }, { weight: 1 }] as Target[];
  const firsts = Array.from(
    { length: 10_000 },
    (_, n) =>
      orderTargets(
        { name: '', targets, fallback: [] },
        (index) => ((index === 0 ? n % 100 : Math.floor(n / 100)) + 0.5) / 100,
      )[0],
  );
  expect(firsts.filter((target) => target === targets[0]).length / 10_000).toBeCloseTo(0.75, 2);
});

it.each<[Parameters<typeof baseUrlOf>[0], string]>([
  [{ providerType: 'openai', baseURL: 'https://api.openai.com' }, 'https://api.openai.com/v1/embeddings'],
  [{ providerType: 'openai', baseURL: 'http://llm/api/v4/' }, 'http://llm/api/v4/embeddings'],
  [{ providerType: 'openai', baseURL: 'http://llm/v4/chat/completions' }, 'http://llm/v4/embeddings'],
  [{ providerType: 'anthropic', baseURL: 'http://llm/v1/messages/' }, 'http://llm/v1/embeddings'],
  [{ providerType: 'qwen', baseURL: 'https://a.test/compatible-mode' }, 'https://a.test/compatible-mode/v1/embeddings'],
  [{ providerType: 'anthropic', baseURL: 'https://a.test/anthropic' }, 'https://a.test/anthropic/v1/embeddings'],
  [{ providerType: 'azure', endpoint: 'a.test' }, 'https://a.test/openai/v1/embeddings'],
  [
    { providerType: 'azure', baseURL: 'https://a.test/openai/deployments/d', apiVersion: '1' },
    'https://a.test/openai/deployments/d/embeddings?api-version=1',
  ],
])('calls %j at %s', (provider, url) => {
  expect(baseUrlOf(provider).origin + requestTarget(provider, '/embeddings')).toBe(url);
});
