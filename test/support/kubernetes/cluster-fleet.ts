// Operator replicas and proxies as real processes, each with the identity of a Pod. ServiceAccounts, permissions and
// tokens come from the API server, and files stand in for the kubelet's mounts. The operators watch all namespaces, so
// the test should have its own API server.

import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { AccessRule } from '#operator/kubernetes/access.ts';
import { clusterFromKubeconfig } from '#operator/kubernetes/client/kubeconfig.ts';
import { kubeconfigText } from './api-server.ts';
import { accessRules } from '../extensions.ts';
import { Fleet, type FleetOptions, type Member } from '../gateway/fleet.ts';
import { grantRoles } from './granted-roles.ts';
import { mountKey, PodTokens } from './pod-tokens.ts';
import { reservePort } from '../ports.ts';
import { TestNamespace } from './test-namespace.ts';
import { until } from '../until.ts';

export const release = 'easegress';
export const pushAudience = 'easegress-push';
const peerAudience = 'easegress-peer';

/** How Node is started. Default: from the sources, with debug pages. */
type ProcessOptions = Pick<FleetOptions, 'command' | 'debug' | 'nodeFlags' | 'prefixOf'>;

interface ClusterFleetOptions {
  readonly pods?: boolean;
  readonly account?: string;
  readonly processes?: ProcessOptions;
}

export class ClusterFleet implements AsyncDisposable {
  readonly namespace: TestNamespace;
  readonly tokens: PodTokens;
  readonly fleet: Fleet;
  readonly dir: string;
  /** Push ports of replicas 1, 2 …; reserved before they start. */
  readonly ports: readonly number[];
  /** The first proxy's port. Each further proxy's ports are 10,000 higher. */
  readonly port: number;
  readonly tlsPort: number;
  /** Addresses of replicas 1, 2 …: loopback, or Pod-like addresses. */
  readonly addresses: readonly string[];
  /** ServiceAccount of the replicas. */
  private readonly account: string;
  private readonly kubeconfig: string;
  /** Flags for every replica that is started from here on. */
  readonly flags: string[];
  /** Keeps `caFile` current by polling the API server. A long run ends this early to save CPU. */
  readonly mount: AsyncDisposable;

  private constructor(deps: {
    readonly namespace: TestNamespace;
    readonly kubeconfig: string;
    readonly dir: string;
    readonly ports: readonly number[];
    readonly addresses: readonly string[];
    readonly fleetPorts: readonly [number, number];
    readonly flags: readonly string[];
    readonly account: string;
    readonly processes: ProcessOptions;
  }) {
    this.namespace = deps.namespace;
    this.kubeconfig = deps.kubeconfig;
    this.dir = deps.dir;
    this.ports = deps.ports;
    this.addresses = deps.addresses;
    this.account = deps.account;
    [this.port, this.tlsPort] = deps.fleetPorts;
    const fleetPorts = [
      { name: 'http', port: this.port },
      { name: 'https', port: this.tlsPort, https: true },
    ];
    this.flags = [
      '--ingress-ports',
      deps.fleetPorts.join(),
      '--fleet-ports',
      JSON.stringify(fleetPorts),
      ...deps.flags,
    ];
    this.tokens = new PodTokens(deps.namespace);
    this.fleet = new Fleet({ dir: deps.dir, threads: 1, core: null, ...deps.processes });
    this.mount = mountKey(deps.namespace, `${release}-ca`, this.caFile);
  }

  /**
   * Uses the API server of `kubeconfig`, and passes `flags` to every replica. `pods` gives the replicas Pod-like
   * addresses, and `account` is their ServiceAccount.
   */
  static async create(
    kubeconfig: string,
    replicas: number,
    flags: readonly string[] = [],
    { pods = false, account = `${release}-operator`, processes = {} }: ClusterFleetOptions = {},
  ): Promise<ClusterFleet> {
    const namespace = await TestNamespace.create(kubeconfig);
    const dir = await mkdtemp(join(tmpdir(), 'easegress-fleet-'));
    const ports: number[] = [];
    for (let n = 0; n < replicas; n++) ports.push(await reservePort());
    const fleetPorts = [await reservePort(2), await reservePort(2)] as const;
    const addresses = ports.map((_, index) => (pods ? `10.77.254.${index + 1}` : '127.0.0.1'));
    const places = { namespace, kubeconfig, dir, ports, addresses, fleetPorts };
    const made = new ClusterFleet({ ...places, flags, account, processes });
    await made.tokens.account(account);
    await made.tokens.account(`${release}-proxy`);
    await made.grant();
    return made;
  }

  get caFile(): string {
    return join(this.dir, 'ca.crt');
  }

  tokenFile(proxy: number): string {
    return join(this.dir, `proxy-${proxy}.token`);
  }

  /**
   * Grants the permissions that the chart gives operators. `endpoints: false` omits EndpointSlices, and `more` adds a
   * feature's rules.
   */
  grant({ endpoints = true, more = [] as readonly AccessRule[] } = {}): Promise<void> {
    const rules = [...accessRules, ...more].filter(
      ({ resources }) => endpoints || !resources.includes('endpointslices'),
    );
    return grantRoles({ rules, release, account: this.account, own: this.namespace, watched: null });
  }

  /** Starts replica `n`, counted from 1. Resolves when it accepts proxies. */
  async startOperator(n: number, apiPort = 0): Promise<Member> {
    const member = await this.launchOperator(n, apiPort);
    await this.ready(`operator-${n}`, member);
    return member;
  }

  /** Does not wait for readiness. `apiPort` is the port of a relay to the API server. */
  async launchOperator(n: number, apiPort = 0): Promise<Member> {
    const pod = `${release}-operator-${n}`;
    const { account } = this;
    const uid = await this.podOf(pod, account);
    const admin = await clusterFromKubeconfig(this.kubeconfig, Date.now);
    const file = join(this.dir, `${pod}.kubeconfig`);
    // This token is for the API server itself, so it does not have our audience.
    const token = await this.tokens.token({ account, pod, audience: 'https://kubernetes.default.svc' });
    const url = apiPort === 0 ? admin.server : `https://127.0.0.1:${apiPort}`;
    await writeFile(file, kubeconfigText(url, (await admin.access()).ca, token), { mode: 0o600 });
    const peerToken = join(this.dir, `${pod}.peer-token`);
    await writeFile(peerToken, await this.tokens.token({ account, pod, audience: peerAudience }), { mode: 0o600 });
    const address = this.addresses[n - 1] ?? '';
    return this.fleet.start(`operator-${n}`, [
      'operator',
      '--kubernetes',
      '--kubeconfig',
      file,
      '--release',
      release,
      '--listen',
      `${address}:${this.ports[n - 1] ?? 0}`,
      '--pod-name',
      pod,
      '--pod-namespace',
      this.namespace.name,
      '--pod-uid',
      uid,
      '--pod-address',
      address,
      '--peer-token-file',
      peerToken,
      ...this.flags,
    ]);
  }

  /**
   * Listens on the objects' ports plus 10,000·(n−1). `via` lists operator ports to use instead of the replicas' own.
   * `flags` override the default flags.
   */
  async startProxy(
    n: number,
    { account = `${release}-proxy`, via = this.ports, flags = [] as readonly string[] } = {},
  ): Promise<Member> {
    const pod = `${release}-proxy-${n}`;
    await this.podOf(pod, account);
    await this.writeToken(n, await this.tokens.token({ account, pod, audience: pushAudience }));
    const member = await this.fleet.start(`proxy-${n}`, [
      'proxy',
      '--name',
      pod,
      '--state-dir',
      join(this.dir, `state-${n}`),
      '--threads',
      '1',
      '--operator',
      via.map((port) => `${this.hostOf(port)}:${port}`).join(','),
      '--ca-file',
      this.caFile,
      '--token-file',
      this.tokenFile(n),
      '--access-log',
      'off',
      '--port-offset',
      String((n - 1) * 10_000),
      '--grace',
      '1s',
      '--deadline',
      '5s',
      ...flags,
    ]);
    await this.ready(`proxy-${n}`, member);
    return member;
  }

  private hostOf(port: number): string {
    return this.addresses[this.ports.indexOf(port)] ?? '127.0.0.1';
  }

  writeToken(proxy: number, token: string): Promise<void> {
    return writeFile(this.tokenFile(proxy), token, { mode: 0o600 });
  }

  log(name: string): Promise<string> {
    return readFile(join(this.dir, `${name}.log`), 'utf8').catch(() => '');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.fleet[Symbol.asyncDispose]();
    await this.mount[Symbol.asyncDispose]();
    this.namespace[Symbol.dispose]();
    await rm(this.dir, { recursive: true, force: true });
  }

  private async ready(name: string, { adminPort, child }: Member): Promise<void> {
    const asked = async (): Promise<boolean> => {
      if (child.exitCode !== null) throw new Error(`${name} has ended`);
      const response = await fetch(`http://127.0.0.1:${adminPort}/readyz`).catch(() => null);
      return response?.status === 200;
    };
    try {
      await until(`${name} is ready`, asked, 120);
    } catch (error) {
      throw new Error(`${name} is not ready:\n${(await this.log(name)).slice(-1200)}`, { cause: error });
    }
  }

  /** Creates the Pod if it does not exist. */
  private async podOf(name: string, account: string): Promise<string> {
    return (await this.tokens.podUid(name)) ?? (await this.tokens.pod(name, account));
  }
}
