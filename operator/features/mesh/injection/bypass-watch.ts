// Finds cluster settings under which connections silently bypass their sidecars, or the routes of the mesh. No request
// fails in these cases, so the operator reports them in its log, in a metric, and as a warning when a Pod is created.

import { z } from 'zod';
import type { Store } from '#operator/control/store.ts';
import { type ApiClient, ApiError } from '#operator/kubernetes/client/client.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { CidrSet, ipVersion, networkBounds } from '#proxy/common/primitives/net/ip.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';

const ciliumNamespaces = ['kube-system', 'cilium', 'cilium-system'];
const intervalMs = 300_000;

type Cause = 'cilium' | 'networks';

interface BypassDeps {
  readonly client: Pick<ApiClient, 'request'>;
  readonly store: Pick<Store, 'list'>;
  /** The chart's `mesh.networks`. */
  readonly networks: readonly string[];
  readonly metrics: Pick<Metrics, 'gauge'>;
  readonly log: Log;
}

export class BypassWatch implements Disposable {
  private readonly deps: BypassDeps;
  /** The warning for each cause, or null if there is none. A cause is absent until it could be checked. */
  private readonly found = new Map<Cause, string | null>();
  private readonly ended = new AbortController();
  private readonly timer = setInterval(() => void this.check(), intervalMs).unref();

  constructor(deps: BypassDeps) {
    this.deps = deps;
    deps.metrics.gauge(
      {
        name: 'easegress_operator_mesh_bypassed',
        help: '1 if a setting of the cluster lets connections bypass the mesh.',
      },
      () => [...this.found].map(([cause, text]): Sample => [{ cause }, text === null ? 0 : 1]),
    );
  }

  get warnings(): string[] {
    return [...this.found.values()].filter((text) => text !== null);
  }

  /** Never rejects. */
  async check(): Promise<void> {
    const { store, networks, log } = this.deps;
    this.note('networks', missingNetwork(store, networks));
    try {
      const configs = await Promise.all(ciliumNamespaces.map((namespace) => this.readCilium(namespace)));
      this.note('cilium', configs.some(balancesInSockets) ? socketBalancing : null);
    } catch (error) {
      if (!this.ended.signal.aborted) log.info({ reason: messageOf(error) }, 'cannot read the settings of Cilium');
    }
  }

  [Symbol.dispose](): void {
    clearInterval(this.timer);
    this.ended.abort();
  }

  private note(cause: Cause, reason: string | null): void {
    if (reason !== null && !this.found.get(cause)) this.deps.log.warn({ reason }, 'connections bypass the mesh');
    this.found.set(cause, reason);
  }

  private async readCilium(namespace: string): Promise<Readonly<Record<string, string>>> {
    const path = `/api/v1/namespaces/${namespace}/configmaps/cilium-config`;
    try {
      return configMap.parse(await this.deps.client.request({ path, signal: this.ended.signal })).data;
    } catch (error) {
      if (error instanceof ApiError && error.status === 404) return {};
      throw error;
    }
  }
}

const configMap = z.object({ data: z.record(z.string(), z.string()).default({}) });
const socketBalancing =
  "Cilium replaces ClusterIPs before sidecars see them, so routes, canaries and retries of the mesh do not apply; set socketLB.hostNamespaceOnly=true in Cilium's chart";

/**
 * Whether Cilium resolves ClusterIPs in the sockets of Pods. Its older releases use `strict` or `probe` instead of
 * `true`.
 */
function balancesInSockets(config: Readonly<Record<string, string>>): boolean {
  const isOn = (key: string): boolean => ['true', 'strict', 'probe'].includes(config[key]?.toLowerCase() ?? '');
  return (isOn('kube-proxy-replacement') || isOn('bpf-lb-sock')) && !isOn('bpf-lb-sock-hostns-only');
}

const addressList = z.array(z.string()).catch([]);

/**
 * Returns a warning about the first Service or Pod that sidecars would mistake for a host outside the cluster, or null.
 */
function missingNetwork(store: BypassDeps['store'], networks: readonly string[]): string | null {
  if (networks.length === 0) return null;
  const cluster = new CidrSet(networks);
  // If no network of an IP family is listed, sidecars intercept all addresses of that family.
  const versions = new Set<number>(networks.map((network) => networkBounds(network).version));
  for (const [kind, title, field] of [
    ['Service', 'Service', 'clusterIPs'],
    ['SidecarPod', 'Pod', 'addresses'],
  ] as const) {
    for (const { namespace, name, spec } of store.list(kind)) {
      const address = addressList
        .parse(spec[field])
        .find((each) => versions.has(ipVersion(each)) && !cluster.has(each));
      if (address === undefined) continue;
      return `${title} ${namespace}/${name} has the address ${address}, which is not in the chart's mesh.networks, so calls to it are not encrypted; add its network, and restart the Pods of the mesh`;
    }
  }
  return null;
}
