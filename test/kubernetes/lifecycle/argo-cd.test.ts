// The page "Argo CD and Flux", followed with a real Argo CD. The tests of one Application build on each other.

import { hash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { object, pipeline } from '#test/support/fixtures/manifests.ts';
import { at, chartFolder } from '#test/support/kubernetes/chart.ts';
import { askAt, command, kubectl, proxyAddress, TestSpace } from '#test/support/kubernetes/cluster.ts';
import { gitOpsPage } from '#test/support/kubernetes/gitops-page.ts';
import { ArgoCd, patiently } from './argo-cd.ts';

const { namespace } = inject('cluster');
const run = new AsyncDisposableStack();
const spec = mappingOf(gitOpsPage.application['spec']);
const host = 'shop.example.com';
const login = { name: 'login', kind: 'Validator', basicAuth: { users: `ada:{SHA}${hash('sha1', 'word', 'base64')}` } };
const mock = { name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 200 }] };
let argoCd: ArgoCd;
let shop: TestSpace;

const inNamespace = (name: string, one: Mapping): Mapping => ({
  ...one,
  metadata: { name: at(one, 'metadata.name'), namespace: name },
});
const statusOf = async (path: string, name = host) => (await askAt(await proxyAddress(), name, path)).status;
const protocols = () => kubectl('get', 'service/easegress-proxy', '-ojsonpath={.spec.ports[*].protocol}');

/** The node has no registry, and no metrics-server without which the chart's own autoscaler is Degraded. */
function syncGateway(values: Mapping = {}): Promise<void> {
  const proxy = { autoscaling: { external: true }, graceSeconds: 1, ...mappingOf(values['proxy']) };
  const valuesObject = {
    ...mappingOf(at(spec, 'source.helm.valuesObject')),
    image: { registry: '' },
    ...values,
    proxy,
  };
  const helm = { ...mappingOf(at(spec, 'source.helm')), valuesObject };
  return argoCd.sync('easegress', { ...spec, source: { ...mappingOf(spec['source']), helm } });
}

async function syncRoutes(objects: readonly Mapping[], health?: string): Promise<void> {
  await argoCd.commit(objects);
  await argoCd.sync('routes', { ...spec, source: { targetRevision: 'main', path: 'routes' } }, health);
}

async function removeGateway(): Promise<void> {
  await argoCd.deleteApplications();
  await kubectl('delete', 'namespace', namespace, '--ignore-not-found');
  await kubectl('delete', 'crd', '-l', 'app.kubernetes.io/name=easegress');
}

beforeAll(async () => {
  await kubectl('delete', 'crd', '--all');
  shop = await TestSpace.create();
  argoCd = await ArgoCd.start(run);
  await shop.echo('shop', { replicas: 1, isSturdy: true });
});

afterAll(async () => {
  await run.disposeAsync();
  await kubectl('delete', 'crd', '--all');
  await kubectl('delete', 'namespace', 'argocd', shop.name);
});

describe('the Application of the manual', { timeout: 600_000 }, () => {
  const routes = (...more: Mapping[]): Mapping[] => [
    gitOpsPage.globalFilter,
    ...[gitOpsPage.ingress, ...more].map((one) => inNamespace(shop.name, one)),
  ];
  const rules = [{ host: 'page.test', paths: [{ backend: 'page' }] }];
  const routesWithServer = (name: string): Mapping[] =>
    routes(pipeline('page', [mock]), object('HTTPServer', name, { port: 80, rules }));
  afterAll(removeGateway);

  it('installs the gateway together with its CRDs and extraObjects', async () => {
    await syncGateway({ extraObjects: gitOpsPage.extraObjects });
    expect(await kubectl('get', 'filter/client-address', '-ojsonpath={.spec.template}')).toContain(
      '"{{ .req.RealIP }}"',
    );
  });

  it('serves an Ingress only once the required filter exists', async () => {
    await syncRoutes(routes().slice(1));
    expect(await statusOf('/')).toBe(503);
    await syncRoutes(routes());
    await expect.poll(() => statusOf('/'), patiently).toBe(200);
    expect((await askAt(await proxyAddress(), host)).headers.get('x-content-type-options')).toEqual(['nosniff']);
  });

  it('keeps a path closed while its Ingress and its login are renamed', async () => {
    const adminRoute = (name: string): Mapping[] => {
      const ingress = JSON.parse(JSON.stringify(gitOpsPage.ingress).replace('"/"', '"/admin"'));
      const annotations = { 'easegress.ingress.kubernetes.io/filters': `Pipeline/${name}` };
      return [
        inNamespace(shop.name, pipeline(name, [login])),
        { ...ingress, metadata: { name, namespace: shop.name, annotations } },
      ];
    };
    await syncRoutes([...routes(), ...adminRoute('admin')]);
    await expect.poll(() => statusOf('/admin'), patiently).toBe(401);
    const [address, statuses, synced] = [await proxyAddress(), new Set<number>(), new AbortController()];
    const ask = async (): Promise<void> => {
      while (!synced.signal.aborted) {
        statuses.add((await askAt(address, host, '/admin')).status);
        await sleep(10);
      }
    };
    await Promise.all([syncRoutes([...routes(), ...adminRoute('back-office')]).finally(() => synced.abort()), ask()]);
    // Argo CD prunes the old objects at the same time, so the old Ingress may outlive its Pipeline for a moment.
    expect([...statuses].filter((status) => status !== 503)).toEqual([401]);
    expect(await shop.kubectl('get', 'ingress', '-oname')).not.toContain('admin');
  });

  it('finishes the rename of an HTTPServer, although the old one has the host until it is pruned', async () => {
    for (const name of ['former', 'present']) await syncRoutes(routesWithServer(name));
    expect(await shop.kubectl('get', 'httpserver', '-ojsonpath={.items[*].metadata.name}')).toBe('present');
    await expect.poll(() => statusOf('/', 'page.test'), patiently).toBe(200);
  });

  it('shows an invalid Pipeline as Degraded', async () => {
    // The webhook does not check the gateway's own namespace.
    const invalid = inNamespace(namespace, pipeline('invalid', [mock], { flow: [{ filter: 'missing' }] }));
    await syncRoutes([...routesWithServer('present'), invalid], 'Degraded');
  });

  it("leaves the autoscaler's number of proxies alone, and prunes extraObjects", async () => {
    await kubectl('scale', 'deployment/easegress-proxy', '--replicas=2');
    await syncGateway();
    expect(await kubectl('get', 'deployment/easegress-proxy', '-ojsonpath={.spec.replicas}')).toBe('2');
    expect(await kubectl('get', 'filters', '-oname')).toBe('');
  });

  it('removes the UDP ports when HTTP/3 is reverted, also with watchNamespaces', async () => {
    const watchNamespaces = [shop.name];
    await syncGateway({ watchNamespaces, proxy: { http3: true } });
    await expect.poll(protocols, patiently).toBe('TCP TCP UDP');
    await syncGateway({ watchNamespaces });
    await expect.poll(protocols, patiently).toBe('TCP TCP');
  });

  it('keeps the CRDs, which a release with watchNamespaces does not have', async () => {
    expect(await shop.kubectl('get', 'pipelines', '-ojsonpath={.items[*].metadata.name}')).toBe('page');
  });
});

describe('a release that Argo CD takes over from Helm', { timeout: 600_000 }, () => {
  const server = object('HTTPServer', 'page', { port: 80, rules: [{ host, paths: [{ backend: 'page' }] }] });
  const valuesWith = (...objects: Mapping[]) => ({ extraObjects: objects.map((one) => inNamespace(namespace, one)) });
  afterAll(removeGateway);

  it('gets the edits of objects that Helm has created as hooks, and prunes them', async () => {
    const first = valuesWith(pipeline('page', [mock]), server);
    const flags = ['--namespace', namespace, '--create-namespace', '--wait', '--values', '-'];
    await command('helm', ['install', 'easegress', chartFolder, ...flags], JSON.stringify(first));
    await syncGateway(first);
    await kubectl('delete', 'secret', '-l', 'owner=helm,name=easegress');
    await expect.poll(() => statusOf('/'), patiently).toBe(200);

    await syncGateway(valuesWith(pipeline('page', [login, mock]), server));
    await expect.poll(() => statusOf('/'), patiently).toBe(401);
    await syncGateway();
    await expect.poll(() => statusOf('/'), patiently).toBe(404);
  });
});
