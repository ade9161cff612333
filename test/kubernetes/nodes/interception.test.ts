// Ordinary programs in a labelled namespace, on three nodes. Their containers mount the programs of this machine.

import { execFileSync, spawnSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import { meshLabel } from '#operator/features/mesh/resources/pod.ts';
import { cli } from '#test/support/command.ts';
import { ownManifest } from '#test/support/fixtures/mesh-manifests.ts';
import { askAt, kubectl, proxyAddress, TestSpace, untilReplaced, upgradeTo } from '#test/support/kubernetes/cluster.ts';
import { Program } from '#test/support/program.ts';
import { until } from '#test/support/gateway/fleet.ts';

const root = join(import.meta.dirname, '../../..');
const installed = (script: string): string =>
  execFileSync(join(root, 'hack/install/test-servers', script), { encoding: 'utf8' }).trim();
const [postgres, valkey] = [installed('postgres.sh'), installed('valkey.sh')];
const folders = ['/usr', '/lib', '/lib64', '/bin', '/etc/passwd', root, dirname(postgres), dirname(dirname(valkey))];
const poll = { timeout: 90_000, interval: 1000 };
const operators = 'app.kubernetes.io/component=operator';
let space: TestSpace;

const node = (script: string): string[] => [process.execPath, '-e', script];
const grpc = `const grpc = require('${root}/node_modules/@grpc/grpc-js'), same = (bytes) => bytes;`;
const api = node(`${grpc}
  const web = http.createServer(({ url }, response) => response.end(url)).listen(8080), server = new grpc.Server();
  server.register('/test/Echo', ({ request }, done) => done(null, request), same, same, 'unary');
  server.register('/grpc.health.v1.Health/Check', (_, done) => done(null, Buffer.of(8, 1)), same, same, 'unary');
  server.bindAsync('0.0.0.0:7070', grpc.ServerCredentials.createInsecure(), () => {});
  process.on('SIGTERM', () => web.close(() => process.exit()))`);
const nginxConfig = `daemon off; pid /tmp/pid; events {} http { access_log off; server { listen 8080; location / { proxy_pass http://api; } }
  ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path /tmp;`).join(' ')} }`;

function container(name: string, command: readonly string[], more: object = {}): object {
  const volumeMounts = [
    ...folders.map((mountPath, n) => ({ name: `v${n}`, mountPath, readOnly: true })),
    { name: 'tmp', mountPath: '/tmp' },
  ];
  return {
    name,
    image: inject('cluster').echo,
    command,
    env: [{ name: 'PATH', value: `${postgres}:/usr/bin:/usr/sbin` }],
    volumeMounts,
    ...more,
  };
}

function template(app: string, nodeName: string, spec: object, labels: object = {}) {
  const volumes = [...folders.map((path, n) => ({ name: `v${n}`, hostPath: { path } })), { name: 'tmp', emptyDir: {} }];
  return {
    metadata: { name: app, labels: { app, ...labels } },
    spec: { nodeName, volumes, securityContext: { runAsUser: 65_534 }, ...spec },
  };
}

const pod = (...stated: Parameters<typeof template>): object => ({
  apiVersion: 'v1',
  kind: 'Pod',
  ...template(...stated),
});

function service(name: string, ports: Readonly<Record<number, number>>, more: object = {}): object {
  const listed = Object.entries(ports).map(([port, targetPort]) => ({
    name: `p${port}`,
    port: Number(port),
    targetPort,
  }));
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name },
    spec: { selector: { app: name }, ports: listed, ...more },
  };
}

async function inPod(name: string, ...command: string[]): Promise<string> {
  return (await space.kubectl('exec', name, '-c', 'main', '--', ...command)).trim();
}

async function waitFor(...args: string[]): Promise<void> {
  await space.kubectl('wait', ...args, '--timeout=120s').catch(async (cause: unknown) => {
    const logs = await space
      .kubectl('logs', '-l', 'app', '--all-containers', '--ignore-errors', '--prefix')
      .catch(String);
    throw new Error(`${await space.kubectl('get', 'events,pods')}\n${logs}`, { cause });
  });
}

/** Each program sends `text`, and prints what it gets back. */
function calls(text: string): string[][] {
  return [
    ['curl', '-sSm', '30', `web/${text}`],
    node(`fetch('http://api/${text}').then((response) => response.text()).then(console.log)`),
    node(`${grpc} new grpc.Client('api:7070', grpc.credentials.createInsecure()).makeUnaryRequest('/test/Echo', Buffer.from, String, '${text}',
      (error, answer) => { console.log(answer); process.exit(error ? 1 : 0); })`),
    ['psql', 'postgres://test@data/postgres', '-XAtc', `select '${text}'`],
    ['redis-cli', '-e', '-h', 'headless', 'echo', text],
  ];
}

beforeAll(async () => {
  space = await TestSpace.create();
  await untilReplaced(inject('cluster').namespace, operators, () => upgradeTo({ mesh: { enabled: true } }));
  await kubectl('label', 'namespace', space.name, `${meshLabel}=enabled`);
  const probe = (action: object) => ({ ...action, periodSeconds: 2, timeoutSeconds: 10 });
  const probes = {
    readinessProbe: probe({ httpGet: { port: 8080 } }),
    startupProbe: probe({ grpc: { port: 7070 }, failureThreshold: 100 }),
  };
  const listens = (port: number) => ({ readinessProbe: probe({ tcpSocket: { port } }) });
  const database = `initdb -D /tmp/db -U test --no-sync && echo 'host all all all trust' >/tmp/db/pg_hba.conf && exec postgres -D /tmp/db -h '*' -k '' -c shared_memory_type=mmap`;
  const idle = { containers: [container('main', ['sleep', 'infinity'])], terminationGracePeriodSeconds: 1 };
  const ingress = [{ ports: [{ port: 5432 }, { port: 6379 }] }];
  const objects = [
    service('api', { 80: 8080, 7070: 7070 }),
    service('web', { 80: 8080 }),
    service('data', { 5432: 5432 }),
    service('headless', { 6379: 6379 }, { clusterIP: 'None', selector: { app: 'data' } }),
    {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'data' },
      spec: { podSelector: { matchLabels: { app: 'data' } }, ingress },
    },
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'api' },
      spec: {
        selector: { matchLabels: { app: 'api' } },
        template: template('api', 'n4', {
          containers: [container('main', api, { ...probes, lifecycle: { preStop: { sleep: { seconds: 3 } } } })],
        }),
      },
    },
    pod('web', 'n3', {
      containers: [
        container(
          'main',
          ['sh', '-c', `echo '${nginxConfig}' >/tmp/conf && exec nginx -e stderr -c /tmp/conf`],
          listens(8080),
        ),
      ],
    }),
    pod('data', 'n3', {
      containers: [
        container('main', ['sh', '-c', database], listens(5432)),
        container('cache', [valkey, '--protected-mode', 'no', '--save', ''], listens(6379)),
      ],
    }),
    pod('client', 'n2', idle),
    pod('outsider', 'n2', idle, { [meshLabel]: 'disabled' }),
  ];
  // The leader has to enter its CA into the webhook first.
  const trial = () => space.kubectl('run', 'trial', '--image=any', '--dry-run=server', '-o', 'json').catch(String);
  await until('the webhook adds sidecars', async () => (await trial()).includes('easegress-init'), 90);
  await space.apply(objects);
  await space.ingress('web', 'intercepted.test', 'web');
  await waitFor('--for=condition=Ready', 'pods', '--all');
}, 600_000);

afterAll(async () => {
  await space.leave();
  await upgradeTo();
});

it('encrypts all calls between members with the label alone, and admits others', async () => {
  const file = join(tmpdir(), `${space.name}.pcap`);
  const filter = 'tcp and (port 8080 or port 7070 or port 5432 or port 6379)';
  await using _capture = new Program(
    'tcpdump',
    'tcpdump',
    ['-i', 'node0', '-Z', 'root', '-Uw', file, filter],
    tmpdir(),
  );
  await expect.poll(() => readFile(file), poll).toBeDefined();
  for (const call of calls('of-a-member')) expect(await inPod('client', ...call)).toContain('of-a-member');
  for (const call of calls('of-an-outsider')) expect(await inPod('outsider', ...call)).toContain('of-an-outsider');
  await expect.poll(async () => (await readFile(file)).includes("select 'of-an-outsider'"), poll).toBe(true);
  const captured = await readFile(file);
  expect(['of-a-member', 'http.mesh.invalid', 'tcp.mesh.invalid'].map((text) => captured.includes(text))).toEqual([
    false,
    true,
    true,
  ]);
  expect((await askAt(await proxyAddress(), 'intercepted.test')).status).toBe(200);
});

it('refuses outsiders under `strict`, but not members or the gateway', async () => {
  await space.apply([ownManifest('ServiceMesh', `${space.name}/all`, {})]);
  await waitFor('--for=condition=Programmed', 'servicemesh/all');
  for (const call of calls('text')) {
    await expect(inPod('outsider', ...call)).rejects.toThrow('exit code');
    expect(await inPod('client', ...call)).toContain('text');
  }
  await expect.poll(async () => (await askAt(await proxyAddress(), 'intercepted.test')).status, poll).toBe(200);
});

it('shows the state of the mesh in `status` and `explain`', () => {
  const output = (...args: string[]): string =>
    spawnSync(process.execPath, [cli, ...args, '--kubeconfig', inject('cluster').kubeconfig], {
      encoding: 'utf8',
    }).output.join('');
  expect(output('status')).toMatch(/\/api +strict +encrypted +refused/);
  expect(output('explain', 'api/', '--from', `${space.name}/client`)).toContain('/incoming/8080');
});

it('lets a Job make calls while it starts, and complete', async () => {
  const call = ['curl', '-fsS', 'api/job'];
  const spec = {
    restartPolicy: 'Never',
    initContainers: [container('first', call)],
    containers: [container('main', call)],
  };
  await space.apply([
    {
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata: { name: 'job' },
      spec: { backoffLimit: 0, template: template('job', 'n2', spec) },
    },
  ]);
  await waitFor('--for=condition=Complete', 'job/job');
  expect(await space.kubectl('logs', 'job/job', '-c', 'first')).toBe('/job');
});

it('loses no request in a rolling update, an upgrade, an outage of the operator, or while the caller stops', async () => {
  const load =
    node(`const call = (url) => fetch(url, { method: 'POST', body: 'x' }).then(async (r) => r.status + ' ' + await r.text(), (e) => e.cause).then(console.log);
    setInterval(() => call('http://api/').then(() => call('http://web/')), 100);
    process.on('SIGTERM', () => setTimeout(() => call('http://api/last').then(() => process.exit()), 2000))`);
  await space.apply([pod('load', 'n2', { containers: [container('main', load)] })]);
  await waitFor('--for=condition=Ready', 'pod/load');
  const lines = async (): Promise<number> => (await space.kubectl('logs', 'load', '-c', 'main')).split('\n').length;
  const log = space.kubectl('logs', 'load', '-c', 'main', '--follow');
  await untilReplaced(space.name, 'app=api', async () => {
    await space.kubectl('rollout', 'restart', 'deployment/api');
    await space.kubectl('rollout', 'status', 'deployment/api');
  });
  const { namespace } = inject('cluster');
  await untilReplaced(namespace, operators, () => upgradeTo({ mesh: { enabled: true, certificateLifetime: '23h' } }));
  await untilReplaced(namespace, operators, () => kubectl('scale', 'deployment/easegress-operator', '--replicas=0'));
  await expect(space.kubectl('run', 'late', '--image=any')).rejects.toThrow('namespaces.easegress.megaease.com');
  await expect.poll(lines, poll).toBeGreaterThan((await lines()) + 100);
  await kubectl('scale', 'deployment/easegress-operator', '--replicas=2');
  await kubectl('rollout', 'status', 'deployment/easegress-operator');
  await expect.poll(lines, poll).toBeGreaterThan((await lines()) + 300);
  await space.kubectl('delete', 'pod/load');
  expect(new Set((await log).trim().split('\n'))).toEqual(new Set(['200 /', '200 /last']));
}, 900_000);
