// cert-manager gets certificates from Pebble by HTTP-01, through the proxies. Its controllers run outside the cluster, and
// without its webhook.

import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import { importProgram, neighbour } from '#hack/cluster/images.ts';
import { askTls } from '#test/support/fixtures/tls.ts';
import { askAt, command, proxyAddress, TestSpace, upgradeTo } from '#test/support/kubernetes/cluster.ts';
import { expectNothingLost, under } from '#test/support/kubernetes/cluster-load.ts';
import { Program } from '#test/support/program.ts';
import { type Pebble, startPebble } from '#test/support/servers/pebble.ts';

const poll = { timeout: 120_000, interval: 1000 };
const run = new AsyncDisposableStack();
let space: TestSpace;
let pebble: Pebble;
let address = '';

beforeAll(async () => {
  const folder = await neighbour('cert-manager');
  const program = join(folder, 'cert-manager');
  await importProgram('cert-manager.test/solver:1', program);
  await command('kubectl', ['apply', '--server-side', '-f', join(folder, 'crds'), '-f', join(folder, 'gateway-crds')]);
  await command('kubectl', ['wait', '--for=condition=Established', 'crd', '--all']);
  await upgradeTo({ tenancy: 'strict', gatewayAPI: { enabled: true } });
  address = await proxyAddress();
  pebble = run.use(await startPebble({ address }));
  const flags = [
    `--kubeconfig=${inject('cluster').kubeconfig}`,
    '--solver-image=cert-manager.test/solver:1',
    `--dns=${pebble.dns}`,
  ];
  run.use(
    new Program('cert-manager', program, flags, run.use(await mkdtempDisposable(join(tmpdir(), 'cert-manager-'))).path),
  );
  space = await TestSpace.create();
  await space.echo('web', { replicas: 1 });
});

afterAll(async () => {
  await run.disposeAsync();
  await upgradeTo();
});

function issuer(name: string, http01: object) {
  const acme = {
    server: pebble.directory,
    caBundle: btoa(pebble.ca),
    privateKeySecretRef: { name: `${name}-account` },
    solvers: [{ http01 }],
  };
  return { apiVersion: 'cert-manager.io/v1', kind: 'Issuer', metadata: { name }, spec: { acme } };
}

/** The status, or why the client does not trust the certificate. */
async function trusted(host: string): Promise<string> {
  const send = `GET / HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`;
  const { error, text } = await askTls({ host: address, port: 443, servername: host, ca: pebble.root, send });
  return error || text.slice(9, 12);
}

it.each([
  ['solver', {}],
  ['edited', { 'acme.cert-manager.io/http01-edit-in-place': 'true' }],
])('secures an Ingress that redirects to HTTPS: %s', async (name, more) => {
  const host = `${name}.test`;
  await space.apply([issuer('ingress', { ingress: { ingressClassName: 'easegress' } })]);
  const annotations = Object.entries({
    'cert-manager.io/issuer': 'ingress',
    'nginx.ingress.kubernetes.io/force-ssl-redirect': 'true',
    ...(name === 'solver' && { 'nginx.ingress.kubernetes.io/rewrite-target': '/' }),
    ...more,
  }).map(([key, value]) => `--annotation=${key}=${value}`);
  await space.kubectl(
    'create',
    'ingress',
    name,
    '--class=easegress',
    `--rule=${host}/*=web:80,tls=${name}`,
    ...annotations,
  );
  await expect.poll(() => trusted(host), poll).toBe('200');
  expect((await askAt(address, host)).status).toBe(308);
});

it('secures an Ingress behind a login', async () => {
  await space.kubectl('create', 'secret', 'generic', 'users', '--from-literal=auth=ada:{PLAIN}password');
  const annotations = [
    'cert-manager.io/issuer=ingress',
    'nginx.ingress.kubernetes.io/auth-type=basic',
    'nginx.ingress.kubernetes.io/auth-secret=users',
  ];
  const flags = [
    '--class=easegress',
    '--rule=login.test/*=web:80,tls=login',
    ...annotations.map((each) => `--annotation=${each}`),
  ];
  await space.kubectl('create', 'ingress', 'login', ...flags);
  await expect.poll(() => trusted('login.test'), poll).toBe('401');
});

it('secures the listener of a Gateway, and loses no request when the certificate is issued again', async () => {
  const [apiVersion, hostname] = ['gateway.networking.k8s.io/v1', 'gateway.test'];
  const parentRefs = [{ kind: 'Gateway', name: 'web' }];
  const listeners = [
    { name: 'http', protocol: 'HTTP', port: 80, hostname },
    { name: 'https', protocol: 'HTTPS', port: 443, hostname, tls: { certificateRefs: [{ name: 'gateway' }] } },
  ];
  const metadata = { name: 'web', annotations: { 'cert-manager.io/issuer': 'gateway' } };
  await space.apply([
    issuer('gateway', { gatewayHTTPRoute: { parentRefs } }),
    { apiVersion, kind: 'Gateway', metadata, spec: { gatewayClassName: 'easegress', listeners } },
    {
      apiVersion,
      kind: 'HTTPRoute',
      metadata,
      spec: { parentRefs, rules: [{ backendRefs: [{ name: 'web', port: 80 }] }] },
    },
  ]);
  await expect.poll(() => trusted(hostname), poll).toBe('200');
  const again = async () => {
    await space.kubectl('delete', 'secret', 'gateway');
    await space.kubectl('wait', 'certificate/gateway', '--for=jsonpath={.status.revision}=2', '--timeout=120s');
    await expect.poll(() => trusted(hostname), poll).toBe('200');
  };
  expectNothingLost(await under({ address, host: hostname }, again));
});
