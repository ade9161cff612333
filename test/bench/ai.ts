// The row `ai`: the CPU of a call to a model, through AIGatewayProxy, a plain Proxy and LiteLLM. The gateways have core 1, and the
// load core 0. The provider runs in this process and only speaks OpenAI's chat, so Anthropic's messages must be translated.

import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { membersOf } from '#proxy/filters/ai-gateway-proxy/formats/json-members.ts';
import { cli } from '#test/support/command.ts';
import { manifest, object, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { chatEnd, chunk, completion, events, json } from '#test/support/servers/model-provider.ts';
import { serveLocally } from '#test/support/servers/spans.ts';
import { parseH2load } from './compare/load.ts';
import { type Figure, median, ratioOf, type Settings, shown } from './figures.ts';
import { litellmCommand, litellmVersion } from './peers/litellm.ts';
import { preciseCpuMicros, startPinned } from './processes.ts';

const connections = 8;
const key = `sk-${randomUUID()}`;
const headers = { 'content-type': 'application/json', authorization: `Bearer ${key}` };
const word = 'Hello';
const streamed = events(
  ...Array.from({ length: 100 }, () => [chunk({ content: word }), () => sleep(3)]).flat(),
  chatEnd,
);

/** `count` is the number of requests for each second of a round. */
const loads = [
  { name: '200 KB', turns: 201, stream: false, count: 150 },
  { name: 'stream of 100 events', turns: 1, stream: true, count: 16 },
];

/** `target` is for the stream, and `guard` for the large request. */
const modes = [
  { name: 'passed on', api: '/v1/chat/completions', target: 1.5, guard: 2.5, parse: (body: Buffer) => membersOf(body) },
  {
    name: 'translated',
    api: '/v1/messages',
    target: 2,
    guard: 4.2,
    parse: (body: Buffer): unknown => JSON.parse(body.toString()),
  },
];

interface Series {
  readonly pid: number;
  readonly url: string;
  readonly count: number;
  /** Microseconds per request, for each round. */
  readonly costs: number[];
}

export async function measureAi({ dir, rounds, seconds }: Settings): Promise<Figure[]> {
  using provider = await serveLocally(answer);
  const baseURL = `http://127.0.0.1:${provider.port}/v1`;
  const [ownPort, peerPort] = [await reservePort(), await reservePort()];
  const objects = path.join(dir, 'ai.yaml');
  writeFileSync(
    objects,
    manifest(
      object('AIGatewayController', 'models', {
        providers: [{ name: 'local', providerType: 'openai', baseURL, apiKey: key }],
        models: [{ name: 'chat', targets: [{ provider: 'local', model: 'real', price: { input: 1, output: 4 } }] }],
        consumers: [{ name: 'bench', keys: [key], budget: { tokensPerMinute: 1e11, tokensPerMonth: 1e12 } }],
      }),
      server('web', ownPort, [route('/v1/', 'ai'), route('/plain/', 'plain')]),
      pipeline('ai', [{ name: 'ai', kind: 'AIGatewayProxy' }]),
      proxying('plain', provider.port),
    ),
  );
  const flags = ['--threads=1', '--admin=127.0.0.1:0', '--debug-port=0', '--grace=0s', `--access-log=${dir}/ai.log`];
  await using own = await startPinned(
    [process.execPath, cli, 'run', '-f', objects, ...flags],
    '1',
    ownPort,
    `${dir}/stderr`,
  );
  await using peer = await startPinned(litellmCommand(dir, peerPort, { baseURL, key }), '1', peerPort, `${dir}/stderr`);

  const figures: Figure[] = [];
  for (const load of loads) {
    const [body, file] = [requestOf(load), path.join(dir, 'request.json')];
    writeFileSync(file, body);
    const series = ({ pid }: typeof own, api: string): Series => {
      const [port, count] = pid === own.pid ? [ownPort, load.count] : [peerPort, connections];
      return { pid, url: `http://127.0.0.1:${port}${api}`, count: Math.ceil(count * seconds), costs: [] };
    };
    const plain = series(own, '/plain/chat/completions');
    const pairs = modes.map((mode) => ({ mode, ours: series(own, mode.api), theirs: series(peer, mode.api) }));
    const all = [plain, ...pairs.map(({ ours }) => ours), ...pairs.map(({ theirs }) => theirs)];
    for (const one of all) {
      const text = await (await fetch(one.url, { method: 'POST', headers, body })).text();
      if (text.split(word).length - 1 !== (load.stream ? 100 : 1)) throw new Error(`${one.url} answered: ${text}`);
      // Only ours has a JIT compiler to warm up.
      if (one.pid === own.pid) await costOf({ ...one, count: 2 * one.count }, file);
    }
    for (let round = 0; round < rounds; round++) for (const one of all) one.costs.push(await costOf(one, file));
    for (const { mode, ours, theirs } of pairs) {
      const parsing = leastMicros(() => mode.parse(body));
      const [our, proxy, their] = [ours, plain, theirs].map(({ costs }) => shown(median(costs), ' µs'));
      const rest = ours.costs.map((cost) => cost - parsing);
      const limit = load.stream ? mode.target : { guard: mode.guard };
      figures.push({
        ...ratioOf(`${load.name}, ${mode.name}: CPU without parsing ÷ Proxy`, limit, rest, plain.costs),
        detail: `(${our} − ${shown(parsing, ' µs')}) ÷ ${proxy}; LiteLLM ${litellmVersion} ${their}`,
      });
    }
  }
  return figures;
}

/** Valid in both formats. Each turn is 1 KB, with the quotes and line breaks of source code. */
function requestOf({ turns, stream }: (typeof loads)[number]): Buffer<ArrayBuffer> {
  const content =
    'Why does this line fail when the list of the orders is empty?\n  total = orders[0]["price"];\n'.repeat(10);
  const messages = Array.from({ length: turns }, (_, turn) => ({
    role: turn % 2 === 0 ? 'user' : 'assistant',
    content,
  }));
  return Buffer.from(JSON.stringify({ model: 'chat', max_tokens: 200, stream, messages }));
}

function answer(request: IncomingMessage, response: ServerResponse): void {
  let body = '';
  request.setEncoding('latin1').on('data', (text: string) => (body += text));
  request.on('end', () => {
    if (request.url?.endsWith('/chat/completions') !== true) response.writeHead(404).end();
    else (/"stream": ?true/.test(body) ? streamed : json(completion({ content: word })))(response);
  });
}

async function costOf({ pid, url, count }: Series, file: string): Promise<number> {
  const sent = Object.entries(headers).map(([name, value]) => `--header=${name}: ${value}`);
  const command = ['h2load', '--h1', `--clients=${connections}`, `--requests=${count}`, `--data=${file}`, ...sent, url];
  const before = preciseCpuMicros(pid);
  const { stdout } = await promisify(execFile)('taskset', ['-c', '0', ...command], { timeout: 120_000 });
  const { requests, unexpected, socketErrors } = parseH2load(stdout);
  if (requests - unexpected - socketErrors !== count) throw new Error(`requests to ${url} failed:\n${stdout}`);
  return (preciseCpuMicros(pid) - before) / count;
}

function leastMicros(work: () => unknown): number {
  const times = Array.from({ length: 200 }, () => {
    const began = performance.now();
    work();
    return performance.now() - began;
  });
  return 1000 * Math.min(...times);
}
