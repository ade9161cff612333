// Counts the GET requests that fail when one of five servers is killed or hangs. Each of 600 clients sends its
// next request as soon as it has a response. The server dies after a fifth of the time and stays in the pool.

import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, get } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';
import { accepts } from './processes.ts';
import { atMost, report, shown } from './figures.ts';

interface Setup {
  readonly title: string;
  readonly pool: Readonly<Record<string, unknown>>;
  readonly resilience?: readonly object[];
  /** The percentage of requests that may fail. */
  readonly target: number;
}

const clients = 600;
const durationMs = 10_000;
const faults = { 'is killed': 'SIGKILL', hangs: 'SIGSTOP' } as const;
const setups: readonly Setup[] = [
  {
    title: 'Retry',
    pool: { retryPolicy: 'again' },
    resilience: [{ name: 'again', kind: 'Retry' }],
    target: 0,
  },
  { title: '`outlierDetection`', pool: { outlierDetection: {} }, target: 0.1 },
];

async function startServers(ports: readonly number[]): Promise<ReturnType<typeof spawn>> {
  const script = path.join(import.meta.dirname, 'dying-server-process.ts');
  const child = spawn(process.execPath, [script, ...ports.map(String)], { stdio: 'inherit' });
  // SIGTERM would not end a stopped process.
  stack.defer(() => void child.kill('SIGKILL'));
  for (const port of ports) await until('a server listens', () => accepts(port));
  return child;
}

/** The status, or the error. */
function ask(target: string, agent: Agent): Promise<string> {
  return new Promise((resolve) => {
    get({ host: '127.0.0.1', port, path: target, agent }, (response) => {
      response.on('close', () => resolve(response.complete ? String(response.statusCode) : 'aborted')).resume();
    }).on('error', ({ message }) => resolve(message));
  });
}

async function load(target: string): Promise<{ sent: number; failed: number; causes: Set<string> }> {
  const agent = new Agent({ keepAlive: true });
  const counts = { sent: 0, failed: 0, causes: new Set<string>() };
  const end = performance.now() + durationMs;
  const client = async (): Promise<void> => {
    for (; performance.now() < end; counts.sent++) {
      const outcome = await ask(target, agent);
      if (outcome === '200') continue;
      counts.failed++;
      counts.causes.add(outcome);
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  agent.destroy();
  return counts;
}

const dir = mkdtempSync(path.join(tmpdir(), 'dying-server-'));
await using stack = new AsyncDisposableStack();
stack.defer(() => rmSync(dir, { recursive: true, force: true }));
const port = await reservePort();
const healthy = [await reservePort(), await reservePort(), await reservePort(), await reservePort()];
const cases = [];
for (const setup of setups) {
  for (const [fault, signal] of Object.entries(faults)) {
    cases.push({ ...setup, fault, signal, name: `case${cases.length}`, dyingPort: await reservePort() });
  }
}
const pipelines = cases.map(({ name, pool, resilience = [], dyingPort }) => {
  const servers = [...healthy, dyingPort].map((each) => ({ url: `http://127.0.0.1:${each}` }));
  return pipeline(name, [{ name: 'proxy', kind: 'Proxy', pools: [{ servers, timeout: '2s', ...pool }] }], {
    resilience,
  });
});
const routes = cases.map(({ name }) => route(`/${name}`, name));
const fleet = stack.use(new Fleet({ dir, threads: 2, core: null }));
writeFileSync(path.join(fleet.manifests, 'web.yaml'), manifest(server('web', port, routes), ...pipelines));
await startServers(healthy);
await fleet.startOperator();
await fleet.startProxy(1);
// Cold processes could make healthy servers time out. The first case has no state that this could change.
await load('/case0');

for (const { name, title, fault, signal, dyingPort, target } of cases) {
  const dying = await startServers([dyingPort]);
  const [{ sent, failed, causes }] = await Promise.all([
    load(`/${name}`),
    sleep(durationMs / 5).then(() => dying.kill(signal)),
  ]);
  dying.kill('SIGKILL');
  const figure = atMost(
    `failed requests with ${title} while one of five servers ${fault}`,
    target,
    (100 * failed) / sent,
    ' %',
  );
  report({ ...figure, detail: [`${failed} of ${shown(sent)}`, ...causes].join('; ') });
}
