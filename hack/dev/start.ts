// `npm start`: runs the whole system on one machine. It starts echo upstreams, an operator that reads config/samples
// (or the given folder), and two proxies as separate processes, connected by the real push stream. Proxy n listens on
// the objects' ports + 10,000·(n−1), on loopback. Ctrl-C stops everything and leaves nothing behind.

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { startOperator, type Operator } from '#operator/main.ts';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { isSidecarListener } from '#proxy/common/contract/sidecar.ts';
import { createLogger } from '#proxy/common/process/logger.ts';
import { onShutdown } from '#proxy/common/process/shutdown.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { reservePort } from '#test/support/ports.ts';
import { startStandInServices } from '#test/support/servers/stand-in-services.ts';
import { loadRouter } from '#test/support/harness/router.ts';
import { fetchOnce } from '#proxy/common/process/outbound.ts';
import { exampleRequests, isRoutine } from './start-lines.ts';

const root = join(import.meta.dirname, '../..');
const proxies = 2;
/** The operator reports the last objects as live shortly after the proxies are ready. */
const settleMs = 1_500;

export interface StartOptions {
  readonly files: string;
  readonly echoPorts: readonly number[];
  /** The port of the services that recipes call. Default: none. */
  readonly servicesPort?: number;
  readonly print: (text: string) => void;
}

/** A missing folder or a port in use. The message contains the remedy. */
export class StartFault extends Error {}

if (import.meta.main) {
  using shutdown = onShutdown(() => process.exit(1));
  const files = process.argv[2] ?? join(root, 'config', 'samples');
  try {
    await start({ files, echoPorts: [9001, 9002, 9003], servicesPort: 9004, print: console.log }, shutdown.signal);
  } catch (error) {
    console.error(error instanceof StartFault ? error.message : error);
    process.exitCode = 1;
  }
}

/** Resolves when `signal` was aborted and everything has ended; rejects when it cannot start or a proxy ends. */
export async function start(
  { files, echoPorts, servicesPort, print }: StartOptions,
  signal: AbortSignal,
): Promise<void> {
  if (!existsSync(files)) throw new StartFault(`${files} does not exist; name a folder or file with manifests`);
  await using run = new AsyncDisposableStack();
  const dir = await mkdtemp(join(tmpdir(), 'easegress-start-'));
  run.defer(() => rm(dir, { recursive: true, force: true }));
  for (const [index, port] of echoPorts.entries()) {
    await checkFree(port, `echo upstream ${index + 1} would listen on it; stop the process that uses it`);
    run.use(await startEchoUpstream(`echo-${index + 1}`, port));
  }
  if (servicesPort !== undefined) {
    await checkFree(servicesPort, 'the services of the cookbook would listen on it; stop the process that uses it');
    run.use(await startStandInServices(servicesPort));
  }
  const flags = ['--files', files, '--state-dir', join(dir, 'operator'), '--listen', '127.0.0.1:0'];
  const settings = readOperatorSettings(
    [...flags, '--admin', '127.0.0.1:0', '--debug-port', '0', '--function-gateway', '127.0.0.1', '--console'],
    {},
  );
  let quietUntil = Infinity;
  const printStatus = (line: string): void => {
    // A line for each object would push the requests to try and the console's link off the screen.
    if (performance.now() < quietUntil && isRoutine(line)) return;
    // During startup and shutdown it is normal that no proxy is connected.
    if (!/\((?:NoProxy|NoGateway)\)/.test(line)) print(line);
  };
  const log = createLogger({ level: 'warn', format: 'text' });
  const operator = run.use(await startOperator(settings, { loadRouter, log, print: printStatus }));

  const ports = listenerPorts(operator);
  for (const port of ports) {
    for (let n = 1; n <= proxies; n++) {
      const hint = `proxy ${n} would listen on it; stop the process that uses it, or change \`port: ${port}\` in ${relative(process.cwd(), files)}`;
      await checkFree(port + offset(n), hint);
    }
  }
  const children: Child[] = [];
  for (let n = 1; n <= proxies; n++) children.push(run.use(await startProxy({ n, operator, dir, print })));
  await Promise.race([Promise.all(children.map((child) => ready(child, signal))), aborted(signal)]);
  quietUntil = performance.now() + settleMs;
  if (!signal.aborted) print(welcome(operator, children, relative(process.cwd(), files)));

  const lost = children.map(async (child) => {
    await child.ended;
    if (!signal.aborted) throw new Error(`${child.name} has exited; see its messages above`);
  });
  await Promise.race([aborted(signal), ...lost]);
  print('\nending …');
  void Promise.allSettled(lost);
}

interface Child extends AsyncDisposable {
  readonly name: string;
  readonly adminPort: number;
  readonly debugPort: number;
  readonly ended: Promise<unknown>;
}

interface ProxyParts {
  readonly n: number;
  readonly operator: Operator;
  readonly dir: string;
  readonly print: (text: string) => void;
}

async function startProxy({ n, operator, dir, print }: ProxyParts): Promise<Child> {
  const name = `proxy-${n}`;
  const [adminPort, debugPort] = [await reservePort(), await reservePort()];
  const operatorDir = join(dir, 'operator');
  const flags = {
    name,
    operator: `127.0.0.1:${operator.push.port}`,
    'ca-file': join(operatorDir, 'ca.pem'),
    'token-file': join(operatorDir, 'token'),
    'state-dir': join(dir, name),
    address: '127.0.0.1',
    'port-offset': String(offset(n)),
    threads: '1',
    admin: `127.0.0.1:${adminPort}`,
    'debug-port': String(debugPort),
    'log-level': 'warn',
    'log-format': 'text',
    grace: '0s',
    deadline: '2s',
  };
  const argv = Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value]);
  // In its own process group, so that Ctrl-C only reaches this process, which stops the others in order.
  const child = spawn(process.execPath, [join(import.meta.dirname, 'start-proxy.ts'), 'proxy', ...argv], {
    stdio: ['pipe', 'pipe', 'pipe'],
    detached: true,
  });
  const ended = once(child, 'exit');
  for (const output of [child.stdout, child.stderr]) {
    createInterface({ input: output }).on('line', (line) => print(`${name}  ${line}`));
  }
  const net = (): void => endNow(child);
  process.on('exit', net);
  return {
    name,
    adminPort,
    debugPort,
    ended,
    async [Symbol.asyncDispose]() {
      process.off('exit', net);
      if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
      process.kill(child.pid, 'SIGTERM');
      const late = setTimeout(() => endNow(child), 6_000);
      await ended;
      clearTimeout(late);
    },
  };
}

function endNow(child: ChildProcess): void {
  if (child.exitCode === null && child.signalCode === null) child.kill('SIGKILL');
}

/** Waits until the proxy serves what the operator sent. */
async function ready(child: Child, signal: AbortSignal): Promise<void> {
  let over = false;
  void child.ended.then(() => (over = true));
  while (!signal.aborted) {
    if (over) throw new Error(`${child.name} has exited; see its messages above`);
    const answer = await fetchOnce(new URL(`http://127.0.0.1:${child.adminPort}/readyz`), {}).catch(() => null);
    if (answer?.ok === true) return;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

function welcome(operator: Operator, children: readonly Child[], files: string): string {
  const units = [...operator.control.compiler.units().values()].map(({ unit }) => unit);
  const offsets = children.map((_, index) => offset(index + 1));
  const examples = exampleRequests(units, offsets);
  const debug = `127.0.0.1:${operator.debugPort}`;
  return [
    `serving ${files === '' ? '.' : files}; edits there take effect at once${examples.length === 0 ? '' : '. Try:'}`,
    ...examples.map((line) => `  ${line}`),
    `console: ${operator.consoleLink ?? ''}`,
    `  It lists all routes. The link works once; for another: npx --no node operator/cli.ts console --debug ${debug}`,
    `statistics in a terminal: npx --no node operator/cli.ts top --debug ${debug}`,
    `debug pages of operator and proxies: ${[operator, ...children].map(({ debugPort }) => `http://127.0.0.1:${debugPort}/debug`).join(' ')}`,
    `metrics: ${children.map(({ adminPort }) => `http://127.0.0.1:${adminPort}/metrics`).join(' ')}`,
    'Ctrl-C ends it',
  ].join('\n');
}

function listenerPorts(operator: Operator): Set<number> {
  const ports = new Set<number>();
  for (const { unit } of operator.control.compiler.units().values()) {
    if (unit.kind === 'listener' && !isSidecarListener(unit.name)) ports.add(unit.content.port);
  }
  return ports;
}

function offset(n: number): number {
  return 10_000 * (n - 1);
}

/** Checks by connecting. Binding the port for a moment would reset clients that are waiting for a proxy there. */
async function checkFree(port: number, hint: string): Promise<void> {
  const socket = connect({ port, host: 'localhost' });
  const taken = await once(socket, 'connect').then(
    () => true,
    () => false,
  );
  socket.destroy();
  if (taken) throw new StartFault(`port ${port} is in use: ${hint}`);
}

function aborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
}
