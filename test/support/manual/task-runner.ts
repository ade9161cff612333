// Runs the examples of docs/tasks as the setup page does for a folder: its files, its application and the real curl, on
// reserved ports. All examples share the application, which has no state. Each gets a new gateway in this process.
// The runner replaces the trusted CAs and DNS of the whole process, so a test file that uses it must be isolated.
//
//   await using runner = await TaskRunner.start();
//   await using running = await runner.serve(example);
//   await running.shell('curl -i http://app.example.com/');

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { parseArgs } from 'node:util';
import { vi } from 'vitest';
import { startWorld, type World } from '../gateway/world.ts';
import { reserveOffset, reservePort } from '../ports.ts';
import { startValkey, type ValkeyServer } from '../servers/valkey-server.ts';
import { until } from '../until.ts';
import { chartFlags } from './chart-flags.ts';
import { type Manifest, parseManifests, type TaskExample, taskSetup } from './task-pages.ts';

export interface RunningExample extends AsyncDisposable {
  readonly world: World;
  /** Runs commands in the directory of the setup page. Resolves with all that they print, whatever their exit code. */
  shell(script: string): Promise<string>;
}

/** Stands in for kubectl, which needs a cluster to read logs. test/kubernetes/apiserver/tasks.test.ts runs the real one. */
const kubectl = `kubectl() {
  case "$*" in
    create*) echo "$*" >> created.txt ;;
    'logs -l app='*) grep "^\${3#app=} " app.log ;;
    *easegress-system*logs*) cat "$ACCESS_LOG" ;;
    *) echo "unknown command: kubectl $*" >&2; return 1 ;;
  esac
}`;

/** In a cluster, the chart creates these. */
const classes = `
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: { name: easegress }
spec: { controller: megaease.com/ingress-controller }
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: { name: easegress }
spec: { controllerName: megaease.com/ingress-controller }
`;

/** Its Gateways get a Service from a real cluster. Pages tell the readers with a folder to write `easegress` instead. */
const separateClass = 'easegress-separate';

/** Pages assume a Valkey at this address. */
const valkeyAddress = 'valkey.default.svc:6379';

/** Only a cluster takes the settings of ports from the chart. */
export const needsCluster = ({ chartValues }: TaskExample): boolean =>
  'fleet-ports' in chartFlags(chartValues).operator;

export const needsOwnAddress = ({ manifests }: TaskExample): boolean =>
  JSON.stringify(manifests).includes(separateClass);

export class TaskRunner implements AsyncDisposable {
  readonly dir = mkdtempSync(path.join(tmpdir(), 'easegress-tasks-'));
  /** The gateway listens on 80 and 443 plus this number. */
  portOffset = 0;
  private readonly setup = taskSetup();
  /** The reserved port for each port of the setup page. */
  private readonly ports = new Map<string, number>();
  private readonly applications: ChildProcess[] = [];
  private readonly formerCas = getCACertificates('default');
  private setupManifests: Manifest[] = [];
  private valkey: ValkeyServer | undefined;

  static async start(): Promise<TaskRunner> {
    const runner = new TaskRunner();
    try {
      await runner.followSetupPage();
    } catch (error) {
      await runner[Symbol.asyncDispose]();
      throw error;
    }
    return runner;
  }

  /** The flags of `easegress run` on the setup page, with the reserved ports. */
  get gatewayFlags(): string[] {
    const flags = /^easegress run manifests (.*)$/m.exec(this.setup.serveCommands)?.[1] ?? '';
    return this.withReservedPorts(flags).split(' ');
  }

  /** All manifests of the setup page and the example, as one file. Runs the example's preparation. */
  async manifestFile(example: TaskExample): Promise<string> {
    if (JSON.stringify(example.manifests).includes(valkeyAddress)) this.valkey ??= await startValkey();
    const own = example.manifests.map((manifest) => this.withLocalServers(manifest, example));
    const all = [...this.setupManifests, ...(await this.createdBy(example.preparation)), ...own];
    const latest = new Map(all.map((each) => [`${each.kind}/${each.metadata.namespace}/${each.metadata.name}`, each]));
    return [...latest.values()].map((manifest) => JSON.stringify(manifest)).join('\n---\n');
  }

  /** With `asInCluster`, the ports and classes are those of the chart. */
  async serve(
    example: TaskExample,
    { asInCluster = needsCluster(example), operatorFlags = {} } = {},
  ): Promise<RunningExample> {
    const { operator, proxy } = chartFlags(example.chartValues);
    const options = { 'ingress-ports': { type: 'string' }, 'port-offset': { type: 'string' } } as const;
    const { values } = parseArgs({ args: this.gatewayFlags, options });
    writeFileSync(path.join(this.dir, 'app.log'), '');
    const world = await startWorld({
      via: 'in-process',
      asInCluster,
      graceMs: 0,
      manifests: { 'example.yaml': await this.manifestFile(example), ...(asInCluster && { 'classes.yaml': classes }) },
      operatorFlags: { 'ingress-ports': values['ingress-ports'] ?? '', ...operator, ...operatorFlags },
      flags: { 'port-offset': values['port-offset'] ?? '', ...proxy },
    });
    return {
      world,
      shell: async (script) => (await this.bash(script, { ACCESS_LOG: world.accessLog() })).output,
      [Symbol.asyncDispose]: () => world[Symbol.asyncDispose](),
    };
  }

  bash(script: string, variables: NodeJS.ProcessEnv = {}): Promise<{ output: string; failed: boolean }> {
    const options = { cwd: this.dir, env: { ...process.env, CURL_HOME: this.dir, ...variables } };
    return new Promise((resolve) => {
      execFile('bash', ['-c', `exec 2>&1\n${kubectl}\n${script}`], options, (error, output) =>
        resolve({ output: output.replaceAll('\r', ''), failed: error !== null }),
      );
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const running = this.applications.filter((child) => child.kill());
    await Promise.all(running.map((child) => once(child, 'exit')));
    await this.valkey?.[Symbol.asyncDispose]();
    setDefaultCACertificates(this.formerCas);
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    rmSync(this.dir, { recursive: true, force: true });
  }

  private async followSetupPage(): Promise<void> {
    const { files, preparation, folderCommands, serveCommands } = this.setup;
    const commands = [...serveCommands.matchAll(/^node (.*) &$/gm)].map(([, command = '']) => command);
    for (const port of commands.join(' ').match(/\b\d{4}\b/g) ?? []) this.ports.set(port, await reservePort());
    const applicationPorts = [...this.ports.values()];
    this.portOffset = await reserveOffset(80, 443);
    for (const port of [0, 80, 443]) this.ports.set(String(8000 + port), this.portOffset + port);

    mkdirSync(path.join(this.dir, 'manifests'));
    for (const [name, text] of Object.entries(files)) {
      const local = this.withReservedPorts(text);
      writeFileSync(path.join(this.dir, name), local);
      if (name.startsWith('manifests/')) this.setupManifests.push(...parseManifests(local));
    }
    this.setupManifests.push(...(await this.createdBy(`${preparation}\n${folderCommands}`)));
    // The application also stands in for an external service, whose certificate a public CA has signed.
    setDefaultCACertificates([readFileSync(path.join(this.dir, 'tls.crt'), 'utf8')]);
    resolveToLoopback();

    const log = openSync(path.join(this.dir, 'app.log'), 'a');
    for (const command of commands) {
      const args = this.withReservedPorts(command).split(' ');
      this.applications.push(spawn(process.execPath, args, { cwd: this.dir, stdio: ['ignore', log, 'inherit'] }));
    }
    closeSync(log);
    for (const port of applicationPorts) await until(`the application listens on ${port}`, () => isListening(port));
  }

  private withReservedPorts(text: string): string {
    return text.replaceAll(/\b\d{4}\b/g, (port) => String(this.ports.get(port) ?? port));
  }

  /** All names resolve to this machine, where the application plays the servers that pages call by name. */
  private withLocalServers(manifest: Manifest, { page }: TaskExample): Manifest {
    const text = JSON.stringify(manifest)
      .replace('.svc.cluster.local', `$&:${this.ports.get('3020')}`)
      .replace(valkeyAddress, this.valkey?.address ?? '')
      .replace(separateClass, 'easegress');
    if (page !== 'external-service.md') return JSON.parse(text);
    return JSON.parse(
      text.replace('https://partner.example.com', '$&:443').replaceAll(/\b443\b/g, String(this.ports.get('3001'))),
    );
  }

  /** Runs the commands, and returns the Secrets and ConfigMaps that they create with kubectl. */
  private async createdBy(script: string): Promise<Manifest[]> {
    if (script === '') return [];
    const { output, failed } = await this.bash(`set -e -o pipefail\n: > created.txt\n${script}`);
    if (failed) throw new Error(`these commands failed:\n${script}\n${output}`);
    const commands = readFileSync(path.join(this.dir, 'created.txt'), 'utf8').split('\n').slice(0, -1);
    return commands.map((command) => this.createdObject(command.split(' ')));
  }

  private createdObject(args: string[]): Manifest {
    const text = { type: 'string' } as const;
    const list = { type: 'string', multiple: true } as const;
    const { values, positionals } = parseArgs({
      args,
      allowPositionals: true,
      options: { cert: text, key: text, 'from-file': list, 'from-literal': list, 'dry-run': text, o: text },
    });
    const [, kind, type] = positionals;
    const files = values['from-file'] ?? [];
    if (type === 'tls') files.push(`tls.crt=${values.cert}`, `tls.key=${values.key}`);
    const data = Object.fromEntries([
      ...(values['from-literal'] ?? []).map((pair) => pair.split('=')),
      ...files.map((pair) => {
        const [key = '', file = key] = pair.split('=');
        return [key, readFileSync(path.join(this.dir, file), 'utf8')];
      }),
    ]);
    const secret = { kind: 'Secret', type: type === 'tls' ? 'kubernetes.io/tls' : 'Opaque', stringData: data };
    const content = kind === 'secret' ? secret : { kind: 'ConfigMap', data };
    return { apiVersion: 'v1', metadata: { name: positionals.at(-1) ?? '' }, ...content };
  }
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => socket.end(() => resolve(true)));
    socket.on('error', () => resolve(false));
  });
}

/** Keeps the gateway from asking the machine's DNS servers for the hosts of the examples. */
function resolveToLoopback(): void {
  vi.spyOn(dns.Resolver.prototype, 'resolve4').mockResolvedValue(['127.0.0.1']);
  vi.spyOn(dns.Resolver.prototype, 'resolve6').mockResolvedValue([]);
  vi.spyOn(dns, 'lookup').mockResolvedValue([{ address: '127.0.0.1', family: 4 }] as never);
  syncBuiltinESMExports();
}
