// A gateway of real processes that serves the Knative Ingresses of one namespace on the ring's API server.

import { ApiError } from '#operator/kubernetes/client/client.ts';
import { collectionPath, objectPath } from '#operator/kubernetes/client/collection.ts';
import { functionRules } from '#operator/features/functions/rbac.ts';
import { knativeIngressKind } from '#operator/dialects/knative/resource.ts';
import { ask, get } from '../clients/answers.ts';
import { Gateway } from './cluster-gateway.ts';
import { accessRules, knativeRules } from '../extensions.ts';
import type { Member } from '../gateway/fleet.ts';
import { knativeIngress } from '../fixtures/knative-manifests.ts';
import { KnativePod, type Seen } from './fakes/knative-pod.ts';
import { reservePort } from '../ports.ts';
import type { TestNamespace } from './test-namespace.ts';
import { until } from '../until.ts';

type Fields = Readonly<Record<string, unknown>>;

export interface StoredIngress {
  readonly metadata: { readonly generation: number; readonly resourceVersion: string };
  readonly spec: Fields;
  readonly status?: {
    readonly observedGeneration?: number;
    readonly conditions?: readonly { readonly type: string; readonly status: string; readonly reason?: string }[];
  };
}

export class KnativeGateway implements AsyncDisposable {
  readonly namespace: TestNamespace;
  readonly ports: { readonly http: number; readonly https: number; readonly private: number };
  readonly privateHost: string;
  readonly proxies: Member[] = [];
  private readonly gateway: Gateway;
  private readonly pods = new Map<string, KnativePod>();

  private constructor(gateway: Gateway, ports: KnativeGateway['ports']) {
    this.gateway = gateway;
    this.namespace = gateway.namespace;
    this.ports = ports;
    this.privateHost = `private.${gateway.namespace.name}.svc.cluster.local`;
  }

  /** The operator has the permissions that the chart gives it. */
  static async start(proxies: number): Promise<KnativeGateway> {
    const [http, https, inner] = [await reservePort(proxies), await reservePort(proxies), await reservePort(proxies)];
    const ports = { http, https, private: inner };
    const fleet = Object.entries(ports).map(([name, port]) => ({
      name,
      port,
      address: '127.0.0.1',
      https: port === https,
    }));
    const flags = [
      '--knative',
      '--function-namespaces={namespace}',
      '--function-runtimes=knative',
      `--fleet-ports=${JSON.stringify(fleet)}`,
      `--ingress-ports=${http},${https}`,
      `--private-port=${inner}`,
      '--private-host=private.{namespace}.svc.cluster.local',
      '--knative-public-host=public.{namespace}.svc.cluster.local',
    ];
    const gateway = await Gateway.create({ limited: true, flags });
    const usual = accessRules.filter(({ scope, feature }) => scope === 'watched' && !feature);
    const rules = [...usual, ...knativeRules, ...functionRules];
    await gateway.namespace.grant(
      rules.map(({ group, resources, verbs }) => ({ apiGroups: [group], resources, verbs })),
    );
    await installCrd(gateway.namespace);
    const started = new KnativeGateway(gateway, ports);
    await gateway.fleet.startOperator();
    for (let n = 1; n <= proxies; n++) started.proxies.push(await gateway.fleet.startProxy(n));
    return started;
  }

  /**
   * Creates Services without a selector, like those of revisions, each with a Pod of the same name. Port 80 is
   * HTTP/1.1, and 81 is HTTP/2.
   */
  async revisions(...names: readonly string[]): Promise<void> {
    for (const name of names) {
      const ports = [
        { name: 'http', port: 80 },
        { name: 'http2', port: 81 },
      ];
      await this.namespace.apply({ apiVersion: 'v1', kind: 'Service', metadata: { name }, spec: { ports } });
      await this.point(name, name);
    }
  }

  /** Makes these Pods the only endpoints of the Service. */
  async point(service: string, ...pods: readonly string[]): Promise<void> {
    for (const name of pods) if (!this.pods.has(name)) this.pods.set(name, await KnativePod.start(name));
    await this.namespace.apply({
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name: service, labels: { 'kubernetes.io/service-name': service } },
      addressType: 'IPv4',
      endpoints: pods.map((name) => ({ addresses: [this.pods.get(name)?.address] })),
      ports: [
        { name: 'http', port: 8012 },
        { name: 'http2', port: 8013 },
      ],
    });
  }

  async apply(name: string, spec: Fields, metadata: Fields = {}): Promise<StoredIngress> {
    const answer = await this.namespace.client.request({
      method: 'PATCH',
      path: objectPath(knativeIngressKind, this.namespace.name, name),
      query: { fieldManager: 'test', force: 'true' },
      contentType: 'application/apply-patch+yaml',
      body: knativeIngress(name, spec, metadata),
    });
    return answer as StoredIngress;
  }

  /** Applies an Ingress and waits until it is ready. */
  async serve(name: string, ...rules: readonly Fields[]): Promise<void> {
    await this.apply(name, { rules });
    await this.until(name, 'True');
  }

  async stored(name: string): Promise<StoredIngress> {
    return (await this.namespace.get('KnativeIngress', name)) as unknown as StoredIngress;
  }

  /** Status and reason of LoadBalancerReady, or `` if the status is not for the current generation. */
  async state(name: string): Promise<string> {
    const { metadata, status } = await this.stored(name);
    if (status?.observedGeneration !== metadata.generation) return '';
    const condition = status.conditions?.find(({ type }) => type === 'LoadBalancerReady');
    return `${condition?.status} ${condition?.reason ?? ''}`.trim();
  }

  async until(name: string, state: string): Promise<void> {
    let last = '';
    await until(`${name} is ${state}`, async () => (last = await this.state(name)) === state, 30).catch(async () => {
      throw new Error(`${name} is "${last}", not "${state}"\n${await this.gateway.log('operator')}`);
    });
  }

  /** Fails unless the status is 200. `url` is a host with an optional path. */
  async seen(url: string, { port = this.ports.http, headers = [] as readonly string[] } = {}): Promise<Seen> {
    const [, host = '', path = ''] = /^([^/]*)(.*)$/.exec(url) ?? [];
    const { status, body } = await ask(port, get(path || '/', host, ...headers));
    if (status !== 200) throw new Error(`${url}: ${status} ${body}`);
    return JSON.parse(body) as Seen;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.gateway[Symbol.asyncDispose]();
    for (const pod of this.pods.values()) await pod[Symbol.asyncDispose]();
  }
}

/** This CRD has no schema. The cluster ring uses Knative's own CRD. */
async function installCrd(namespace: TestNamespace): Promise<void> {
  const { group, plural, apiKind: kind, version: name } = knativeIngressKind;
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const versions = [{ name, served: true, storage: true, subresources: { status: {} }, schema }];
  await namespace.apply({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { plural, kind }, versions },
  });
  await until('the CRD is served', async () => {
    const answer = namespace.client.request({ path: collectionPath(knativeIngressKind, namespace.name) });
    return !((await answer.catch((error: unknown) => error)) instanceof ApiError);
  });
}
