// The fixture of the Gateway API benchmarks: one Gateway on the benchmark's API server, served by the shared proxies, with
// its routes and ListenerSets in the same namespace. Also has the clients that send traffic to these routes.

import { setTimeout as sleep } from 'node:timers/promises';
import { gatewayApiRules } from '#operator/dialects/gateway-api/rbac.ts';
import { ingressController } from '#operator/dialects/ingress/resources/class.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import type { Member } from '#test/support/gateway/fleet.ts';
import { installGatewayCrds } from '#test/support/kubernetes/gateway-crds.ts';
import { queueOf } from '#test/support/kubernetes/written-status.ts';
import { until } from '#test/support/until.ts';
import { type Bench, Gateway } from '../cluster/gateway.ts';
import { otherAddress, type World } from '../cluster/world.ts';
import { accepts } from '../processes.ts';

export type Kind = 'Gateway' | 'ListenerSet' | 'HTTPRoute' | 'BackendPolicy';

export class Site implements AsyncDisposable {
  readonly bench: Bench;
  readonly world: World;
  readonly gateway: Gateway;
  readonly namespace: string;

  private constructor(bench: Bench, gateway: Gateway) {
    this.bench = bench;
    this.world = bench.world;
    this.gateway = gateway;
    this.namespace = `${bench.world.prefix}-routes`;
  }

  /** Creates the Gateway `main` and the Service `other`, but starts no process yet. */
  static async create(bench: Bench): Promise<Site> {
    await installGatewayCrds(bench.kubeconfig);
    const site = new Site(bench, await Gateway.create(bench, 1, ['--gateway-api=true']));
    const { world, gateway, namespace } = site;
    await gateway.cluster.grant({ more: gatewayApiRules });
    await world.create('/api/v1/namespaces', { metadata: { name: namespace } });
    await world.create(`/apis/${gatewayApi}/gatewayclasses`, {
      apiVersion: gatewayApi,
      kind: 'GatewayClass',
      metadata: { name: namespace },
      spec: { controllerName: ingressController },
    });
    await site.add('Gateway', 'main', {
      gatewayClassName: namespace,
      allowedListeners: { namespaces: { from: 'Same' } },
      listeners: [{ name: 'http', protocol: 'HTTP', port: gateway.port }],
    });
    await world.createBackend(namespace, 'other', [otherAddress]);
    return site;
  }

  /** Starts an operator and a proxy. Resolves when the proxy listens and the operator has written all statuses. */
  async start(): Promise<{ readonly operator: Member; readonly proxy: Member }> {
    const members = await this.gateway.start();
    await until('the listener is open', () => accepts(this.gateway.port));
    await until('the Gateway is programmed', async () => isProgrammed(await this.statusOf('Gateway', 'main')));
    await statusWritten(members.operator);
    return members;
  }

  /** Returns the API path of the named object, or of the kind's collection if `name` is omitted. */
  path(kind: Kind, name?: string): string {
    const plural = kind === 'BackendPolicy' ? 'backendpolicies' : `${kind.toLowerCase()}s`;
    return `/apis/${apiOf(kind)}/namespaces/${this.namespace}/${plural}${name === undefined ? '' : `/${name}`}`;
  }

  add(kind: Kind, name: string, spec: Mapping): Promise<void> {
    return this.world.create(this.path(kind), { apiVersion: apiOf(kind), kind, metadata: { name }, spec });
  }

  /** Merges `spec` into the object's spec. */
  async edit(kind: Kind, name: string, spec: Mapping): Promise<void> {
    const contentType = 'application/merge-patch+json';
    await this.world.client.request({ method: 'PATCH', path: this.path(kind, name), contentType, body: { spec } });
  }

  async remove(kind: Kind, name: string): Promise<void> {
    await this.world.client.request({ method: 'DELETE', path: this.path(kind, name) });
  }

  async statusOf(kind: Kind, name: string): Promise<Status> {
    const { status = {} } = (await this.world.client.request({ path: this.path(kind, name) })) as { status?: Status };
    return status;
  }

  /** Adds an HTTPRoute that sends all requests for `host` to `service`. */
  addRoute(name: string, host: string, service: string, parent: Mapping = { name: 'main' }): Promise<void> {
    const rules = [{ backendRefs: [{ name: service, port: 80 }] }];
    return this.add('HTTPRoute', name, { parentRefs: [parent], hostnames: [host], rules });
  }

  /** Adds the route, Service and EndpointSlice of the world's app number `n`. */
  async addApp(n: number): Promise<void> {
    const { name, host, address } = this.world.app(n);
    await this.world.createBackend(this.namespace, name, [address]);
    await this.addRoute(name, host, name);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.gateway[Symbol.asyncDispose]();
  }
}

/** The parts of a Gateway's or ListenerSet's status that rows look at. */
export interface Status {
  readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  readonly listeners?: readonly { readonly attachedRoutes: number }[];
  readonly attachedListenerSets?: number;
}

export function isProgrammed({ conditions = [] }: Status): boolean {
  return conditions.some(({ type, status }) => type === 'Programmed' && status === 'True');
}

export function statusWritten(operator: Member): Promise<void> {
  const isWritten = async (): Promise<boolean> => (await queueOf(operator)) === 0 || sleep(500, false);
  return until('all statuses are written', isWritten, 600);
}

/** Four clients that send one request after another, each on a keep-alive connection. */
export class Traffic {
  sent = 0;
  /** The status or error of each request that did not get 200. */
  readonly failures: string[] = [];
  private readonly clients: Promise<unknown>;
  private isStopped = false;

  /** `hostOf` gets the number of the request. Each client waits `pauseMs` after a response. */
  constructor(port: number, hostOf: (request: number) => string, pauseMs: number) {
    const client = async (): Promise<void> => {
      let connection = new KeptConnection(port);
      while (!this.isStopped) {
        const outcome = await connection.ask(get('/', hostOf(this.sent++))).then(({ status }) => status, String);
        if (outcome !== 200) this.failures.push(String(outcome));
        if (typeof outcome === 'string') connection = new KeptConnection(port);
        await sleep(pauseMs);
      }
      await connection[Symbol.asyncDispose]();
    };
    this.clients = Promise.all(Array.from({ length: 4 }, client));
  }

  /** Returns the count of failures and their causes, for the detail of a figure. */
  async stop(): Promise<string> {
    this.isStopped = true;
    await this.clients;
    return [`${this.failures.length} of ${this.sent.toLocaleString('en')}`, ...new Set(this.failures)].join('; ');
  }
}

const gatewayApi = 'gateway.networking.k8s.io/v1';

function apiOf(kind: Kind): string {
  return kind === 'BackendPolicy' ? 'easegress.megaease.com/v1alpha1' : gatewayApi;
}
