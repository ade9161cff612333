// The objects of the bench: n apps of many teams, each with an Ingress of one host, a Service and an EndpointSlice.
// Every tenth app has a certificate. The world grows on demand, because creating 10,000 apps takes most of a minute.
// All endpoints are addresses of this machine, served by one server.

import { randomBytes } from 'node:crypto';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { testAuthority, type TestAuthority } from '#test/support/fixtures/tls.ts';

type Fields = Readonly<Record<string, unknown>>;

export interface App {
  readonly namespace: string;
  readonly name: string;
  readonly host: string;
  readonly tls: boolean;
  /** The address of its only Pod. */
  readonly address: string;
}

const teams = 10;
/** Requests in flight. */
const width = 24;

export class World {
  /** Differs between runs on the same API server. */
  readonly prefix = `b${randomBytes(3).toString('hex')}`;
  readonly client: ApiClient;
  size = 0;
  private readonly authority: TestAuthority = testAuthority('bench');
  private begun = false;

  constructor(client: ApiClient) {
    this.client = client;
  }

  app(i: number): App {
    return {
      namespace: `${this.prefix}-${i % teams}`,
      name: `app-${i}`,
      host: `h${i}.bench.test`,
      tls: i % 10 === 9,
      address: `10.77.${100 + (i >> 7)}.${1 + (i & 127)}`,
    };
  }

  apps(): App[] {
    return Array.from({ length: this.size }, (_, i) => this.app(i));
  }

  /** App `n` among those without TLS, in a scattered order. */
  plain(n: number): App {
    const candidates = Math.floor(this.size / 10) * 9;
    const at = (n * 7919 + 13) % candidates;
    return this.app(Math.floor(at / 9) * 10 + (at % 9));
  }

  async grow(size: number): Promise<void> {
    if (!this.begun) {
      this.begun = true;
      await this.each(teams, (i) => this.create('/api/v1/namespaces', named(`${this.prefix}-${i}`)));
      const spec = { controller: 'megaease.com/ingress-controller' };
      await this.create('/apis/networking.k8s.io/v1/ingressclasses', { ...named('easegress'), spec }).catch(() => null);
      await this.each(teams, (i) => this.createBackend(`${this.prefix}-${i}`, 'other', [otherAddress]));
    }
    const first = this.size;
    await this.each(Math.max(0, size - first), (i) => this.createApp(this.app(first + i)));
    this.size = Math.max(size, first);
  }

  /** Runs `work` with limited concurrency. */
  async each(count: number, work: (i: number) => Promise<unknown>): Promise<void> {
    let next = 0;
    await Promise.all(
      Array.from({ length: width }, async () => {
        while (next < count) await work(next++);
      }),
    );
  }

  /** Points the app's Ingress at its own Service or at `other`. Resolves when the API server has responded. */
  async lead({ namespace, name }: App, to: 'own' | 'other'): Promise<void> {
    await this.client.request({
      method: 'PATCH',
      path: `/apis/networking.k8s.io/v1/namespaces/${namespace}/ingresses/${name}`,
      contentType: 'application/json-patch+json',
      body: [
        {
          op: 'replace',
          path: '/spec/rules/0/http/paths/0/backend/service/name',
          value: to === 'own' ? name : 'other',
        },
      ],
    });
  }

  async setEndpoints(
    { namespace, name }: Pick<App, 'namespace' | 'name'>,
    endpoints: readonly Fields[],
  ): Promise<void> {
    await this.client.request({
      method: 'PATCH',
      path: `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices/${name}`,
      contentType: 'application/merge-patch+json',
      body: { endpoints },
    });
  }

  async createBackend(namespace: string, name: string, addresses: readonly string[], port = 8080): Promise<void> {
    const ports = [{ name: 'http', port: 80, targetPort: port }];
    await this.create(`/api/v1/namespaces/${namespace}/services`, {
      ...named(name),
      spec: { clusterIP: 'None', ports },
    });
    await this.create(`/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`, {
      metadata: { name, labels: { 'kubernetes.io/service-name': name } },
      addressType: 'IPv4',
      ports: [{ name: 'http', port }],
      endpoints: addresses.map((address) => ready(address)),
    });
  }

  async createIngress(namespace: string, name: string, host: string, tls: readonly Fields[] = []): Promise<void> {
    const backend = { service: { name, port: { name: 'http' } } };
    await this.create(`/apis/networking.k8s.io/v1/namespaces/${namespace}/ingresses`, {
      ...named(name),
      spec: {
        ingressClassName: 'easegress',
        tls,
        rules: [{ host, http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }],
      },
    });
  }

  /** Removes what createBackend() and createIngress() have created. */
  async remove({ namespace, name }: Pick<App, 'namespace' | 'name'>): Promise<void> {
    for (const collection of [
      `/apis/networking.k8s.io/v1/namespaces/${namespace}/ingresses`,
      `/api/v1/namespaces/${namespace}/services`,
      `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`,
    ]) {
      await this.client.request({ method: 'DELETE', path: `${collection}/${name}` });
    }
  }

  async create(path: string, body: Fields): Promise<void> {
    await this.client.request({ method: 'POST', path, body });
  }

  private async createApp({ namespace, name, host, tls, address }: App): Promise<void> {
    if (tls) await this.createCertificate(namespace, name, host);
    await Promise.all([
      this.createBackend(namespace, name, [address]),
      this.createIngress(namespace, name, host, tls ? [{ hosts: [host], secretName: name }] : []),
    ]);
  }

  async createCertificate(namespace: string, name: string, host: string): Promise<void> {
    const { certificate, key } = this.authority.server(host);
    await this.create(`/api/v1/namespaces/${namespace}/secrets`, {
      ...named(name),
      type: 'kubernetes.io/tls',
      data: { 'tls.crt': base64(certificate), 'tls.key': base64(key) },
    });
  }
}

export const otherAddress = '10.77.99.1';

export function ready(address: string): Fields {
  return { addresses: [address], conditions: { ready: true, serving: true, terminating: false } };
}

export function terminating(address: string): Fields {
  return { addresses: [address], conditions: { ready: false, serving: true, terminating: true } };
}

function named(name: string): Fields {
  return { metadata: { name } };
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}
