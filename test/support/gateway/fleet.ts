// An operator and its proxies as real processes over a folder of manifests, for the runs that kill and restart them.

import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { accepts } from '#test/bench/processes.ts';
import { cli } from '../command.ts';
import { watchLogFile } from '../logged-errors.ts';
import { reservePort } from '../ports.ts';
import { until } from '../until.ts';

export interface FleetOptions {
  /** A scratch folder. Manifests are in its subfolder `manifests`. */
  readonly dir: string;
  readonly threads: number;
  /** Pins a process to a core. Null allows any core. */
  readonly core: number | null;
  /** Flags that tell the operator where its objects are. Default: the folder of manifests. */
  readonly objects?: readonly string[];
  readonly nodeFlags?: readonly string[];
  /** Returns the words before Node in the command of a process, such as `env A=1`. */
  readonly prefixOf?: (name: string) => readonly string[];
  /** The bundle that Node runs. Default: the file from command.ts. */
  readonly command?: string;
  /** Default true; a process without debug pages is 20 MB smaller. */
  readonly debug?: boolean;
  /** Durations for the proxies. */
  readonly grace?: string;
  readonly deadline?: string;
  /** How long a process may take to start. Default: a minute. */
  readonly readySeconds?: number;
  readonly proxyFlags?: readonly string[];
}

export interface Member {
  readonly child: ChildProcess;
  readonly pid: number;
  readonly adminPort: number;
  readonly debugPort: number;
}

export class Fleet {
  readonly manifests: string;
  private readonly options: FleetOptions;
  private readonly members = new Set<ChildProcess>();
  private pushPort = 0;

  constructor(options: FleetOptions) {
    this.options = options;
    this.manifests = path.join(options.dir, 'manifests');
    mkdirSync(this.manifests, { recursive: true });
  }

  async startOperator(): Promise<Member> {
    const member = await this.launchOperator();
    await until('the operator listens', () => accepts(this.pushPort), this.options.readySeconds);
    return member;
  }

  /** Does not wait for readiness, because some tests expect the start to fail. */
  async launchOperator(): Promise<Member> {
    if (this.pushPort === 0) this.pushPort = await reservePort();
    const dir = path.join(this.options.dir, 'operator');
    mkdirSync(dir, { recursive: true, mode: 0o700 });
    return this.start('operator', [
      'operator',
      ...(this.options.objects ?? ['--files', this.manifests]),
      '--listen',
      `127.0.0.1:${this.pushPort}`,
      '--state-dir',
      dir,
    ]);
  }

  /** Proxy `n` listens on the objects' ports plus 10,000·(n−1) and keeps its units in its own folder. */
  async startProxy(n: number, via = this.pushPort): Promise<Member> {
    const member = await this.launchProxy(n, via);
    await until(
      'the proxy is ready',
      async () => {
        const response = await fetch(`http://127.0.0.1:${member.adminPort}/readyz`).catch(() => null);
        return response?.status === 200;
      },
      this.options.readySeconds,
    ).catch((cause: unknown) => {
      throw new Error(`proxy ${n} did not become ready\n${this.logEnds('operator', `proxy-${n}`)}`, { cause });
    });
    return member;
  }

  /** Does not wait for readiness. */
  launchProxy(n: number, via = this.pushPort): Promise<Member> {
    const dir = path.join(this.options.dir, `proxy-${n}`);
    mkdirSync(dir, { recursive: true, mode: 0o700 });
    const operatorDir = path.join(this.options.dir, 'operator');
    return this.start(`proxy-${n}`, [
      'proxy',
      '--name',
      `proxy-${n}`,
      '--state-dir',
      dir,
      '--threads',
      String(this.options.threads),
      '--operator',
      `127.0.0.1:${via}`,
      '--ca-file',
      path.join(operatorDir, 'ca.pem'),
      '--token-file',
      path.join(operatorDir, 'token'),
      '--access-log',
      path.join(dir, 'access.log'),
      '--port-offset',
      String((n - 1) * 10_000),
      '--grace',
      this.options.grace ?? '1s',
      '--deadline',
      this.options.deadline ?? '20s',
      ...(this.options.proxyFlags ?? []),
    ]);
  }

  /** The scratch folder is removed after a failure, so an error has to carry the logs that explain it. */
  private logEnds(...names: string[]): string {
    const files = names.map((name) => path.join(this.options.dir, `${name}.log`)).filter((file) => existsSync(file));
    return files.map((file) => `${path.basename(file)}:\n${readFileSync(file, 'utf8').slice(-2000)}`).join('\n');
  }

  /** Starts any of our commands, with its own ports for its pages. */
  async start(name: string, args: readonly string[]): Promise<Member> {
    const [adminPort, debugPort] = [await reservePort(), await reservePort()];
    const { dir, core, nodeFlags = [], command = cli, debug = true } = this.options;
    const logFile = path.join(dir, `${name}.log`);
    const log = openSync(logFile, 'a');
    watchLogFile(logFile);
    const ports = ['--admin', `127.0.0.1:${adminPort}`, ...(debug ? ['--debug-port', String(debugPort)] : [])];
    const node = [...(this.options.prefixOf?.(name) ?? []), process.execPath, ...nodeFlags, command, ...args, ...ports];
    const [program = '', ...rest] = core === null ? node : ['taskset', '-c', String(core), ...node];
    const child = spawn(program, rest, { stdio: ['ignore', log, log] });
    this.members.add(child);
    child.once('exit', () => this.members.delete(child));
    if (child.pid === undefined) throw new Error(`cannot start ${name}`);
    return { child, pid: child.pid, adminPort, debugPort };
  }

  /** Stops one member and waits for it to exit. */
  async stop({ child }: Member, signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    if (child.exitCode !== null || child.signalCode !== null) return child.exitCode;
    const closed = new Promise<number | null>((resolve) => child.once('exit', resolve));
    child.kill(signal);
    const code = await Promise.race([closed, sleep(40_000, 'late' as const)]);
    if (code !== 'late') return code;
    child.kill('SIGKILL');
    throw new Error('a process did not end within 40 s of its signal');
  }

  get operatorPort(): number {
    return this.pushPort;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const members = [...this.members];
    for (const child of members) child.kill('SIGKILL');
    const alive = members.filter((child) => child.exitCode === null);
    await Promise.all(alive.map((child) => new Promise((resolve) => child.once('exit', resolve))));
  }
}

/** Fetches a debug page and parses it as JSON. */
export async function debugPage<T>(member: Member, page: string): Promise<T> {
  const response = await fetch(`http://127.0.0.1:${member.debugPort}/debug/${page}`);
  if (!response.ok) throw new Error(`/debug/${page}: ${response.status}`);
  return (await response.json()) as T;
}
