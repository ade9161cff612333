// An Ingress on a real API server: Service, EndpointSlices and Secret as in a cluster, real processes, and Pods whose
// addresses respond.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { get as httpGet, type IncomingMessage } from 'node:http';
import { delimiter, dirname, join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { describe, expect, inject, it } from 'vitest';
import { ask, get } from '#test/support/clients/answers.ts';
import { chartFolder, helmProgram } from '#test/support/kubernetes/chart.ts';
import { Gateway } from '#test/support/kubernetes/cluster-gateway.ts';
import { PodServer } from '#test/support/kubernetes/fakes/pod-server.ts';
import { applyIngress } from '#test/support/fixtures/shop.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';
import { until } from '#test/support/until.ts';

async function service(namespace: TestNamespace): Promise<void> {
  await namespace.apply({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'shop' },
    spec: { ports: [{ name: 'http', port: 80, targetPort: 8080 }] },
  });
}

async function endpoints(namespace: TestNamespace, ...pods: readonly PodServer[]): Promise<void> {
  await namespace.apply({
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: 'shop-1', labels: { 'kubernetes.io/service-name': 'shop' } },
    addressType: 'IPv4',
    endpoints: pods.map(({ address }) => ({ addresses: [address], conditions: { ready: true } })),
    ports: [{ name: 'http', port: 8080, protocol: 'TCP' }],
  });
}

async function ingress(namespace: TestNamespace, tls: readonly object[]): Promise<void> {
  const backend = { service: { name: 'shop', port: { name: 'http' } } };
  await namespace.apply({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { name: 'shop' },
    spec: {
      ingressClassName: 'easegress',
      tls,
      rules: [{ host: 'shop.test', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }],
    },
  });
}

async function certificate(namespace: TestNamespace, ...names: readonly string[]): Promise<void> {
  const { certificate: text, key } = testAuthority('shop').server(...names);
  const encoded = (pem: string): string => Buffer.from(pem).toString('base64');
  await namespace.apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'shop-tls' },
    type: 'kubernetes.io/tls',
    data: { 'tls.crt': encoded(text), 'tls.key': encoded(key) },
  });
}

describe('an Ingress of a cluster', () => {
  it('is served by the Pods that are currently ready', async () => {
    await using one = await PodServer.start('one');
    await using two = await PodServer.start('two');
    await using gateway = await Gateway.create();
    const { namespace } = gateway;
    await service(namespace);
    await endpoints(namespace, one);
    await ingress(namespace, []);
    await gateway.fleet.startOperator();
    await gateway.fleet.startProxy(1);
    const shop = async (): Promise<string> => {
      const { status, body } = await ask(gateway.port, get('/', 'shop.test'));
      return status === 200 ? body : String(status);
    };
    expect(await shop()).toBe('one');
    await endpoints(namespace, two);
    await until('the other Pod answers', async () => (await shop()) === 'two');
    await endpoints(namespace);
    await until('no Pod answers', async () => (await shop()) === '503');
    expect((await ask(gateway.port, get('/', 'other.test'))).status).toBe(404);
    await namespace.remove('Ingress', 'shop');
    await until('the host is gone', async () => (await shop()) === '404');
  });

  it('sends a client to the same Pod each time if the Service has session affinity', async () => {
    await using one = await PodServer.start('one');
    await using two = await PodServer.start('two');
    await using gateway = await Gateway.create();
    const { namespace } = gateway;
    const spec = { sessionAffinity: 'ClientIP', ports: [{ name: 'http', port: 80, targetPort: 8080 }] };
    await namespace.apply({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'shop' }, spec });
    await endpoints(namespace, one, two);
    await ingress(namespace, []);
    await gateway.fleet.startOperator();
    await gateway.fleet.startProxy(1);
    const from = async (localAddress: string): Promise<string> => {
      const options = {
        host: '127.0.0.1',
        port: gateway.port,
        localAddress,
        agent: false,
        headers: { host: 'shop.test' },
      };
      const [response] = (await once(httpGet(options), 'response')) as [IncomingMessage];
      return readText(response);
    };
    const clients = Array.from({ length: 16 }, (_, n) => `127.0.1.${n + 1}`);
    const first = await Promise.all(clients.map(from));
    expect(new Set(first)).toEqual(new Set(['one', 'two']));
    for (let round = 0; round < 4; round++) expect(await Promise.all(clients.map(from))).toEqual(first);
  });

  it('serves the certificate of its Secret, serves a new one at once, and redirects all clients to HTTPS', async () => {
    await using pod = await PodServer.start('one');
    await using gateway = await Gateway.create();
    const { namespace } = gateway;
    await service(namespace);
    await endpoints(namespace, pod);
    await certificate(namespace, 'shop.test', 'first.test');
    await ingress(namespace, [{ hosts: ['shop.test'], secretName: 'shop-tls' }]);
    await gateway.fleet.startOperator();
    await gateway.fleet.startProxy(1);
    const secure = () =>
      askTls({ port: gateway.tlsPort, servername: 'shop.test', send: get('/', 'shop.test', 'Connection: close') });
    const { names, text } = await secure();
    expect(names).toBe('shop.test, first.test');
    expect(text).toMatch(/\r\n\r\n.*one/s);
    const redirect = await ask(gateway.port, get('/a?b', 'shop.test'));
    expect([redirect.status, redirect.headers.get('location')]).toEqual([
      308,
      [`https://shop.test:${gateway.tlsPort}/a?b`],
    ]);
    await certificate(namespace, 'shop.test', 'second.test');
    await until('the new certificate is served', async () => (await secure()).names === 'shop.test, second.test');
  });
});

describe("the command on the chart's page that lists our Ingresses", () => {
  it('shows Ingresses that name the class in the field or in the annotation', async () => {
    using namespace = await TestNamespace.create();
    await applyIngress(namespace, { name: 'by-field' });
    await applyIngress(namespace, { name: 'other', className: 'other' });
    const annotated = (name: string, value: string) => ({
      apiVersion: 'networking.k8s.io/v1',
      kind: 'Ingress',
      metadata: { name, annotations: { 'kubernetes.io/ingress.class': value } },
      spec: { defaultBackend: { service: { name: 'shop', port: { number: 80 } } } },
    });
    await namespace.apply(annotated('by-annotation', 'easegress'));
    await namespace.apply(annotated('other-by-annotation', 'other'));
    const page = await readFile(join(chartFolder, 'README.md'), 'utf8');
    const [command = 'false'] = /^kubectl get ingress [^`]*/m.exec(page) ?? [];
    const PATH = `${dirname(helmProgram())}${delimiter}${process.env['PATH'] ?? ''}`;
    const env = { ...process.env, PATH, KUBECONFIG: inject('apiServer').kubeconfig };
    const { stdout } = await promisify(execFile)('bash', ['-c', command], { env });
    const [heading = '', ...rows] = stdout.trimEnd().split('\n');
    expect(heading).toMatch(/^NAMESPACE +NAME +CLASS/);
    const ours = rows.map((row) => row.split(/ +/)).filter(([where]) => where === namespace.name);
    expect(ours.map(([, name]) => name)).toEqual(['by-annotation', 'by-field']);
  });
});
