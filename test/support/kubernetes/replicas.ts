// Three operator replicas behind their Service, with proxies connected to the replicas that a test selects. All are
// real processes on a private API server.

import { readFile } from 'node:fs/promises';
import type { ApiServerAccess } from './api-server.ts';
import { ClusterFleet, release } from './cluster-fleet.ts';
import { debugPage, type Member } from '../gateway/fleet.ts';
import { programmed, queueOf } from './written-status.ts';
import { until } from '../until.ts';

export const replicas = 3;

/** Creates what the endpoint controller would create for the headless Service. */
async function announce({ namespace, addresses, ports }: ClusterFleet, which: readonly number[]): Promise<void> {
  // Each replica has its own port here, and therefore its own slice.
  for (const n of which) {
    await namespace.apply({
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name: `${release}-operator-${n}`, labels: { 'kubernetes.io/service-name': `${release}-operator` } },
      addressType: 'IPv4',
      endpoints: [{ addresses: [addresses[n - 1] ?? ''], conditions: { ready: true } }],
      ports: [{ name: 'push', port: ports[n - 1] }],
    });
  }
}

/** The number of the replica that holds the Lease, or 0 if none does. */
export async function holder({ namespace, addresses }: ClusterFleet): Promise<number> {
  const path = `/apis/coordination.k8s.io/v1/namespaces/${namespace.name}/leases/${release}-leader`;
  const lease = await namespace.client.request({ path }).catch(() => null);
  const identity = (lease as { spec?: { holderIdentity?: string } } | null)?.spec?.holderIdentity ?? '';
  return addresses.findIndex((address) => identity.includes(`@${address}:`)) + 1;
}

export async function serve({ namespace, port }: ClusterFleet, body: string): Promise<void> {
  const rules = [{ match: {}, code: 200, body }];
  await namespace.put('Pipeline', 'hello', { filters: [{ name: 'mock', kind: 'Mock', rules }] });
  await namespace.put('HTTPServer', 'web', { port, rules: [{ paths: [{ pathPrefix: '/', backend: 'hello' }] }] });
}

export interface Written {
  readonly verb: string;
  readonly requestReceivedTimestamp: string;
  readonly objectRef?: { readonly resource: string; readonly namespace?: string; readonly name?: string };
  readonly responseStatus: { readonly code: number };
}

/**
 * Replicas behind the Service, proxies 1, 2 … connected to the replicas with the given numbers, and one object that all
 * of them run.
 */
export class Running implements AsyncDisposable {
  readonly fleet: ClusterFleet;
  private readonly auditLog: string;
  readonly operators: Member[] = [];
  readonly proxies: Member[] = [];

  private constructor(fleet: ClusterFleet, auditLog: string) {
    this.fleet = fleet;
    this.auditLog = auditLog;
  }

  static async start({ kubeconfig, auditLog }: ApiServerAccess): Promise<Running> {
    // The ServiceAccount has a name that is only known from the chart's values.
    const fleet = await ClusterFleet.create(kubeconfig, replicas, [], { pods: true, account: 'chosen' });
    const running = new Running(fleet, auditLog);
    await announce(fleet, [1, 2, 3]);
    for (let n = 1; n <= replicas; n++) running.operators.push(await fleet.startOperator(n));
    await until('one leads', async () => (await holder(fleet)) !== 0);
    await serve(fleet, 'one');
    return running;
  }

  async proxy(at: number | 'any'): Promise<Member> {
    const via = at === 'any' ? this.fleet.ports : [this.fleet.ports[at - 1] ?? 0];
    const proxy = await this.fleet.startProxy(this.proxies.length + 1, { via });
    this.proxies.push(proxy);
    return proxy;
  }

  operator(n: number): Member {
    return this.operators[n - 1] as Member;
  }

  programmed(kind: string, name: string, wanted: string, seconds = 30): Promise<void> {
    const what = `${kind} ${name} is ${wanted}`;
    return until(what, async () => (await programmed(this.fleet.namespace, kind, name)) === wanted, seconds);
  }

  /** Stops replica n and starts a replacement. */
  async restart(n: number): Promise<void> {
    const code = await this.fleet.fleet.stop(this.operator(n));
    if (code !== 0) throw new Error(`replica ${n} has ended with ${String(code)}`);
    this.operators[n - 1] = await this.fleet.startOperator(n);
    await until('one leads', async () => (await holder(this.fleet)) !== 0);
  }

  /** Waits until the leader knows of this many proxies and has nothing left to write. */
  async settled(proxies: number): Promise<void> {
    await until(
      'the leader knows of all proxies and has nothing to write',
      async () => {
        const leader = this.operators[(await holder(this.fleet)) - 1];
        if (leader === undefined) return false;
        const own = await debugPage<unknown[]>(leader, 'sessions').catch(() => []);
        const page = await debugPage<{ sessions: unknown[] }[]>(leader, 'replicas').catch(() => []);
        const known = own.length + page.reduce((sum, { sessions }) => sum + sessions.length, 0);
        return known === proxies && (await queueOf(leader)) === 0;
      },
      120,
    );
  }

  /** The status and Event writes that the replica's Pod has made so far. */
  async writesOf(n: number): Promise<readonly Written[]> {
    const own = `"${release}-operator-${n}"`;
    return (await this.lines()).filter((line) => line.includes(own)).flatMap(readWritten);
  }

  /** The writes of all replicas. */
  async writes(): Promise<readonly Written[]> {
    return (await this.lines()).filter((line) => line.includes(`"${release}-operator-`)).flatMap(readWritten);
  }

  private async lines(): Promise<string[]> {
    const text = await readFile(this.auditLog, 'utf8');
    return text.split('\n').filter((line) => line.includes(`"${this.fleet.namespace.name}"`));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.fleet[Symbol.asyncDispose]();
  }
}

export const others = (n: number): [number, number] => [(n % replicas) + 1, ((n + 1) % replicas) + 1];

function readWritten(line: string): Written[] {
  const written = JSON.parse(line) as Written;
  return ['leases', 'secrets', 'configmaps', undefined].includes(written.objectRef?.resource) ? [] : [written];
}
