// An operator on a folder, and applications with their sidecars, all in the test's process.

import { generateKeyPairSync } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { createServer, request, type IncomingHttpHeaders, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { startOperator, type Operator } from '#operator/main.ts';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { serviceClaimHeader } from '#proxy/common/contract/sidecar.ts';
import { requestCertificate } from '#proxy/features/mesh/identity/signing-client.ts';
import type { Log, LogFields } from '#proxy/common/process/log.ts';
import { watchedLog } from '../logged-errors.ts';
import { startSidecar, type Sidecar } from '#proxy/features/mesh/sidecar/main.ts';
import { readSidecarSettings, sidecarSettingsSchema } from '#proxy/features/mesh/sidecar/settings.ts';
import { loadRouter } from '../harness/router.ts';
import { until } from '../until.ts';
import { listen, reservePort } from '../ports.ts';

export interface CallOptions {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

export interface MeshAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  /** The name of the instance whose application responded. Empty if none did. */
  readonly instance: string;
}

export interface SeenRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
}

export interface InstanceOptions {
  /** Default: the name of the service. */
  readonly name?: string;
  readonly namespace?: string;
  /** In the form `version=v2,zone=a`. */
  readonly labels?: string;
  /** Default: responds with 200 and the request as JSON. */
  readonly handler?: RequestListener;
  /** Further flags of the sidecar. They override those of the test. */
  readonly flags?: readonly string[];
  /** Default true: resolves when all sidecars know the instance. */
  readonly wait?: boolean;
}

export interface MeshInstance extends AsyncDisposable {
  readonly sidecar: Sidecar;
  readonly application: Server;
  readonly applicationPort: number;
  /** What the application has received. */
  readonly seen: SeenRequest[];
  /** Makes a call as the application, through its sidecar. */
  call(host: string, path?: string, options?: CallOptions): Promise<MeshAnswer>;
  metrics(): Promise<string>;
  /** Drains the sidecar, and waits until the other sidecars have noticed. */
  stop(): Promise<void>;
}

export async function startMesh(manifests: string, operatorFlags: readonly string[] = []): Promise<Mesh> {
  await using failed = new AsyncDisposableStack();
  const mesh = failed.use(new Mesh(await mkdtemp(join(tmpdir(), 'mesh-')), operatorFlags));
  await mkdir(join(mesh.dir, 'manifests'));
  await writeFile(join(mesh.dir, 'manifests', 'mesh.yaml'), manifests);
  await mesh.startOperator();
  failed.move();
  return mesh;
}

export class Mesh implements AsyncDisposable {
  readonly dir: string;
  /** The operator's state folder, with `token` and `ca.pem`. */
  readonly stateDir: string;
  /** Warnings and errors of all processes, and changes of conditions. */
  readonly lines: string[] = [];
  /** The lines that all processes have logged at the level `info`. */
  readonly infos: { readonly message: string; readonly fields: LogFields }[] = [];
  onLine: (line: string) => void = () => {};
  private readonly operatorFlags: readonly string[];
  private readonly instances = new Set<MeshInstance>();
  private running: Operator | null = null;
  private pushPort = 0;

  constructor(dir: string, operatorFlags: readonly string[]) {
    this.dir = dir;
    this.stateDir = join(dir, 'operator');
    this.operatorFlags = operatorFlags;
  }

  get operator(): Operator {
    if (this.running === null) throw new Error('the operator is not running');
    return this.running;
  }

  /** Flags with which a sidecar or a proxy reaches the operator. */
  get access(): string[] {
    const files = ['--token-file', join(this.stateDir, 'token'), '--ca-file', join(this.stateDir, 'ca.pem')];
    return ['--operator', `127.0.0.1:${this.pushPort}`, ...files];
  }

  /** After `stopOperator()`, this reuses the same port. */
  async startOperator(): Promise<void> {
    // While the operator is stopped, the kernel could give a port of its own choice to another socket.
    this.pushPort ||= await reservePort();
    const folders = ['--files', join(this.dir, 'manifests'), '--state-dir', this.stateDir];
    const ports = ['--listen', `127.0.0.1:${this.pushPort}`, '--admin', '127.0.0.1:0'];
    const settings = readOperatorSettings([...folders, ...ports, ...this.operatorFlags], {});
    const print = (line: string): void => this.note(line);
    this.running = await startOperator(settings, { loadRouter, log: this.logOf('operator'), print });
    // A test's own `--listen` takes precedence.
    this.pushPort = this.running.push.port;
  }

  async stopOperator(): Promise<void> {
    const { running } = this;
    this.running = null;
    await running?.[Symbol.asyncDispose]();
  }

  /** Replaces the manifests, which must differ, and waits until all sidecars serve them. */
  async apply(manifests: string): Promise<void> {
    const { store } = this.operator.control;
    const before = store.sequence;
    await writeFile(join(this.dir, 'next.yaml'), manifests);
    await rename(join(this.dir, 'next.yaml'), join(this.dir, 'manifests', 'mesh.yaml'));
    await store.reached(before + 1);
    await this.settled();
  }

  /** Resolves when each connected sidecar has all units of its view. */
  async settled(): Promise<void> {
    const { loop, sessions, store } = this.operator.control;
    await this.until('the sidecars have their views', () => {
      if (loop.sequence < store.sequence) return false;
      return [...this.instances].every(({ sidecar }) => {
        const { entries } = sidecar.runtime.table();
        const { view } = sessions.opened('sidecars').find(({ proxy }) => proxy === names.get(sidecar)) ?? {};
        if (view === undefined) return true;
        const { versioned, live } = view.differs(new Map(Object.entries(entries)));
        return versioned.size + live.size === 0;
      });
    });
  }

  /** Starts an application and its sidecar. */
  async instance(service: string, options: InstanceOptions = {}): Promise<MeshInstance> {
    const { name = service, namespace = 'default', labels = '', handler = echo, flags = [], wait = true } = options;
    await using run = new AsyncDisposableStack();
    const seen: SeenRequest[] = [];
    const application = createServer((incoming, response) => {
      seen.push({ method: incoming.method ?? '', url: incoming.url ?? '', headers: incoming.headers });
      response.setHeader('x-instance', name);
      handler(incoming, response);
    });
    await listen(application);
    run.defer(() => application.close().closeAllConnections());
    const applicationPort = (application.address() as AddressInfo).port;
    const unique = `${name}-${applicationPort}`;
    const own = { service, namespace, labels, name: unique, port: applicationPort, grace: '0s', deadline: '2s' };
    const addresses = ['incoming', 'outgoing', 'admin', 'registry'].filter((key) => key in sidecarSettingsSchema.shape);
    const argv = [
      ...Object.entries(own).map(([flag, value]) => `--${flag}=${value}`),
      ...addresses.map((flag) => `--${flag}=127.0.0.1:0`),
      '--access-log=off',
      ...this.access,
      ...flags,
    ];
    const settings = readSidecarSettings(argv, {});
    const sidecar = run.use(await startSidecar(settings, this.logOf(name)));
    names.set(sidecar, settings.name);
    const parts = run.move();
    const instance: MeshInstance = {
      sidecar,
      application,
      applicationPort,
      seen,
      call: (host, path = '/', given = {}) =>
        callPort(sidecar.portOf('outgoing') ?? 0, path, { ...given, headers: { host, ...given.headers } }),
      metrics: () => sidecar.metrics.render(),
      stop: async () => {
        const port = sidecar.portOf('incoming');
        await sidecar.drain();
        if (this.running !== null) await this.until(`${name} has left`, () => !this.isAnnounced(port));
        await instance[Symbol.asyncDispose]();
        if (this.running !== null) await this.settled();
      },
      [Symbol.asyncDispose]: () => {
        this.instances.delete(instance);
        return parts.disposeAsync();
      },
    };
    this.instances.add(instance);
    if (!wait) return instance;
    const isKnown = (): boolean => settings.port === 0 || this.isAnnounced(sidecar.portOf('incoming'));
    await this.until(`${name} is ready and announced`, () => sidecar.notReady() === null && isKnown());
    await this.settled();
    return instance;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.instances].map((instance) => instance[Symbol.asyncDispose]()));
    await this.stopOperator();
    await rm(this.dir, { recursive: true, force: true });
  }

  private isAnnounced(port: number | null): boolean {
    return this.operator.control.store.list('EndpointSlice').some(({ name }) => name.endsWith(`.${String(port)}`));
  }

  private async until(what: string, holds: () => boolean): Promise<void> {
    await until(what, holds, 20).catch((cause: unknown) => {
      throw new Error(`waited in vain until ${what}:\n${this.lines.slice(-20).join('\n')}`, { cause });
    });
  }

  private note(line: string): void {
    this.lines.push(line);
    this.onLine(line);
  }

  logOf(who: string): Log {
    return watchedLog((level, fields, message) => {
      if (level === 'info') this.infos.push({ message, fields });
      if (level === 'warn' || level === 'error') this.note(`${who}: ${message} ${JSON.stringify(fields)}`);
    });
  }
}

const names = new WeakMap<Sidecar, string>();

/** Sends one cleartext request on a new connection. */
export function callPort(port: number, path: string, options: CallOptions = {}): Promise<MeshAnswer> {
  const { method = 'GET', headers = {}, body } = options;
  return new Promise((resolve, reject) => {
    const sent = request({ host: '127.0.0.1', port, path, method, headers, agent: false }, (response) => {
      const head = { status: response.statusCode ?? 0, headers: response.headers };
      const instance = String(response.headers['x-instance'] ?? '');
      text(response).then((whole) => resolve({ ...head, instance, body: whole }), reject);
    });
    sent.on('error', reject).end(body);
  });
}

export function newKeys(namedCurve = 'P-256') {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve });
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' });
  return { publicKey, key, pem: publicKey.export({ type: 'spki', format: 'pem' }) };
}

/** Without a service, it requests the certificate as a gateway proxy. */
export async function certify(mesh: Mesh, service: string | null, { token = '', keys = newKeys() } = {}) {
  const [own = ''] = (await readFile(join(mesh.stateDir, 'token'), 'utf8')).split('\n');
  const signed = await requestCertificate({
    address: `127.0.0.1:${mesh.operator.push.port}`,
    ca: await readFile(join(mesh.stateDir, 'ca.pem'), 'utf8'),
    token: token || own,
    headers: service === null ? {} : { [serviceClaimHeader]: service },
    publicKey: keys.pem,
    signal: new AbortController().signal,
  });
  return { cert: signed.certificate, key: keys.key, ca: signed.roots };
}

const echo: RequestListener = ({ method, url, headers }, response) => {
  response.end(JSON.stringify({ method, url, headers }));
};
