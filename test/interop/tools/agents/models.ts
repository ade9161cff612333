// Runs clients of language models against a gateway with a scripted provider, and prints what each of them got as JSON.
// The argument is the folder of the clients. ../agents.test.ts judges the result.

import { execFile } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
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
} from '#test/support/servers/model-provider.ts';

const installed = process.argv[2] ?? '';
const load = createRequire(`${installed}/`);
using home = mkdtempDisposableSync(join(tmpdir(), 'agents-'));
using provider = await startModelProvider();
const port = await reservePort();
const objects = manifest(
  object('AIGatewayController', 'models', {
    providers: [{ name: 'one', providerType: 'openai', baseURL: provider.url }],
    models: [
      {
        name: 'chat',
        targets: [{ provider: 'one', price: { input: 1, output: 1 } }],
        fallback: [{ provider: 'one', model: 'spare' }],
      },
    ],
    consumers: [
      { name: 'team', keys: ['made-up'] },
      { name: 'spent', keys: ['spent'], budget: { usdPerMonth: 0 } },
    ],
  }),
  object('Plan', 'none', { quota: { requestsPerMonth: 0 } }),
  consumer('planned', { plan: 'none' }),
  server('web', port, [route('/auth', 'auth'), route('/', 'ai')]),
  pipeline('auth', [
    { name: 'auth', kind: 'ConsumerAuth' },
    { name: 'ai', kind: 'AIGatewayProxy' },
  ]),
  pipeline('ai', [{ name: 'ai', kind: 'AIGatewayProxy' }]),
);
await using _world = await startWorld({ manifests: { 'ai.yaml': objects }, threads: 0 });
const origin = `http://127.0.0.1:${port}`;

const response = { id: 'resp_1', object: 'response', model: 'real', created_at: 1, output: [] };
const item = { type: 'message', id: 'msg_1', role: 'assistant', content: [] };
const stream = (...all: object[]): Script =>
  events(...[{ type: 'response.created', response }, ...all].map((one, at) => event({ ...one, sequence_number: at })));
const failing = (type: string, code: string) =>
  stream({ type: 'error', error: { type, code, message: 'no', param: null } });
const begun = [
  { type: 'response.output_item.added', output_index: 0, item },
  { type: 'response.output_text.delta', item_id: item.id, output_index: 0, content_index: 0, delta: 'sunny' },
];
const answer = [
  ...begun,
  {
    type: 'response.output_item.done',
    output_index: 0,
    item: { ...item, content: [{ type: 'output_text', text: 'sunny' }] },
  },
  {
    type: 'response.completed',
    response: { ...response, usage: { input_tokens: 9, output_tokens: 1, total_tokens: 10 } },
  },
];
const sunny = stream(...answer);
/** Reasons silently for 45 s. */
const pondering = events(
  event({ type: 'response.created', response }),
  ...Array.from({ length: 45 }, () => [() => setTimeout(1000), event({ type: 'keepalive' })]).flat(),
  ...answer.map(event),
);
const overloaded = failing('service_unavailable_error', 'server_is_overloaded');
const toolCall = { id: 'call_1', function: { name: 'weather', arguments: '{"city":"Oslo"}' } };

/** What a program prints, also if it fails. */
function outputOf(program: string, argv: string[], key = 'made-up'): Promise<string> {
  const env = {
    PATH: process.env['PATH'],
    HOME: home.path,
    CODEX_HOME: home.path,
    KEY: key,
    PYTHONPATH: join(installed, 'python'),
  };
  return new Promise((resolve) => {
    execFile(program, argv, { cwd: home.path, env, timeout: 120_000 }, (_, out, errors) =>
      resolve(out + errors),
    ).stdin?.end();
  });
}

writeFileSync(
  join(home.path, 'config.toml'),
  `model = "chat"
model_provider = "gateway"
model_providers.gateway = { name = "gateway", base_url = "${origin}/v1", env_key = "KEY", stream_idle_timeout_ms = 25000 }
`,
);
const codex = (key?: string, path = '/v1') =>
  outputOf(
    join(installed, 'node_modules/.bin/codex'),
    ['exec', '--skip-git-repo-check', '-c', `model_providers.gateway.base_url="${origin}${path}"`, 'Weather?'],
    key,
  );
const python = () => outputOf('python3', [join(import.meta.dirname, 'tool-runner.py'), origin]);

Object.assign(globalThis, { AI_SDK_LOG_WARNINGS: false });
const { generateText, streamText } = load('ai');
const settings = { baseURL: `${origin}/v1`, apiKey: 'made-up' };
const openai = load('@ai-sdk/openai').createOpenAI(settings)('chat');
const anthropic = load('@ai-sdk/anthropic').createAnthropic(settings)('chat');

const streamed = (model: unknown) => async () => {
  let said = '';
  for await (const part of streamText({ model, prompt: 'Weather?', onError() {} }).fullStream) {
    if (part.type === 'text-delta') said += part.text;
    if (part.type === 'error') said += ` ${part.error.message ?? part.error.error.message}`;
  }
  return said;
};

async function outcomeOf(client: () => Promise<string>, ...scripts: Script[]) {
  provider.scripts.splice(0, Infinity, ...scripts);
  return { said: await client(), calls: provider.requests.splice(0).length };
}

console.log(
  JSON.stringify({
    codexAfterOverload: await outcomeOf(codex, overloaded, sunny),
    codexWithLongInput: await outcomeOf(codex, failing('invalid_request_error', 'context_length_exceeded')),
    codexAfterSilence: await outcomeOf(codex, pondering),
    codexOverBudget: await outcomeOf(() => codex('spent')),
    codexOverQuota: await outcomeOf(() => codex('key-of-planned', '/auth')),
    vercelAfterOverload: await outcomeOf(streamed(openai), overloaded, sunny),
    vercelWithCutStream: await outcomeOf(streamed(openai), stream(...begun)),
    vercelTranslated: await outcomeOf(async () => (await generateText({ model: anthropic, prompt: 'Hi' })).text),
    vercelTranslatedStream: await outcomeOf(streamed(anthropic), events(chunk({ content: 'Hello' }), chatEnd)),
    pythonToolRunner: await outcomeOf(python, json(completion({ tool_calls: [toolCall] }))),
  }),
);
