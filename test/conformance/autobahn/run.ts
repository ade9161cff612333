// The suite `autobahn`: its fuzzing client tests an origin (npm `ws`) both directly and through the gateway. Each case
// must have the same result both ways, failures included, because a tunnel changes nothing. Sections 12 and 13 are
// skipped: compression only concerns client and origin.

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { WebSocketServer } from 'ws';
import { startJudged } from '../gateway.ts';
import type { Suite, SuiteResult } from '../suite.ts';
import { install, runTool, temporaryFolder } from '../tool.ts';

const sections = ['1.*', '2.*', '3.*', '4.*', '5.*', '6.*', '7.*', '9.*', '10.*'];
const bar = 301;
const limitMs = 400_000;

type Verdicts = Readonly<Record<string, { readonly behavior: string; readonly behaviorClose: string }>>;
type Agent = 'direct' | 'gateway';

interface FuzzingClient {
  readonly command: string;
  readonly dir: string;
  readonly cases: readonly string[];
}

export const autobahn: Suite = {
  name: 'autobahn',
  async run({ only }): Promise<SuiteResult> {
    const [command = ''] = await install('autobahn');
    using folder = temporaryFolder();
    await using origin = await startOrigin();
    await using gateway = await startJudged({ originPort: origin.port });
    const cases = only === undefined ? sections : [only];
    const client = { command, dir: folder.path, cases };
    const direct = await ask(client, 'direct', origin.port);
    const through = await ask(client, 'gateway', gateway.port);
    return compareVerdicts(direct, through, only === undefined);
  },
};

async function ask({ command, dir, cases }: FuzzingClient, agent: Agent, port: number): Promise<Verdicts> {
  const outdir = path.join(dir, agent);
  const spec = path.join(dir, `${agent}.json`);
  const servers = [{ agent, url: `ws://127.0.0.1:${port}` }];
  writeFileSync(spec, JSON.stringify({ outdir, servers, cases, 'exclude-cases': [], 'exclude-agent-cases': {} }));
  const { code, stdout, stderr } = await runTool(command, ['-m', 'fuzzingclient', '-s', spec], { limitMs, cwd: dir });
  if (code !== 0) throw new Error(`wstest ended with ${code}\n${`${stdout}${stderr}`.slice(-2000)}`);
  const index = JSON.parse(readFileSync(path.join(outdir, 'index.json'), 'utf8')) as Partial<Record<Agent, Verdicts>>;
  return index[agent] ?? {};
}

export function compareVerdicts(direct: Verdicts, through: Verdicts, all: boolean): SuiteResult {
  const names = [...new Set([...Object.keys(direct), ...Object.keys(through)])];
  const say = (verdicts: Verdicts, name: string): string => {
    const verdict = verdicts[name];
    return verdict === undefined ? 'not run' : `${verdict.behavior}, close ${verdict.behaviorClose}`;
  };
  const failures = names
    .filter((name) => say(direct, name) !== say(through, name))
    .map((name) => `case ${name}: ${say(direct, name)} direct; ${say(through, name)} through the gateway`);
  const failing = names.filter((name) => direct[name]?.behavior === 'FAILED');
  const notes = failing.length === 0 ? [] : [`the origin fails ${failing.join(', ')} by itself`];
  const passed = names.length - failures.length;
  return { passed, of: names.length, bar: all ? bar : names.length, failures, notes };
}

async function startOrigin(): Promise<AsyncDisposable & { readonly port: number }> {
  // With its default limit of fragments per message, the origin would fail four cases of section 9 before the gateway
  // could.
  const options = { host: '127.0.0.1', port: 0, perMessageDeflate: false, maxFragments: 0, maxBufferedChunks: 0 };
  const server = new WebSocketServer(options);
  server.on('connection', (socket) => {
    socket.on('error', () => {});
    socket.on('message', (message, isBinary) => socket.send(message, { binary: isBinary }));
  });
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      for (const client of server.clients) client.terminate();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
