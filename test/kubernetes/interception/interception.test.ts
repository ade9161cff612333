// Interception with the real kernel, rules and sidecars. No kube-proxy runs, so only a sidecar can reach a ClusterIP.

import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { topCommand } from '#operator/commands/top/top.ts';
import { gatewayId, workloadId } from '#proxy/common/contract/mesh-identity.ts';
import { watchedLog } from '#test/support/logged-errors.ts';
import { startProxy } from '#proxy/main.ts';
import { readProxySettings } from '#proxy/settings.ts';
import { ConsoleClient } from '#test/support/clients/console-client.ts';
import {
  asYaml,
  labelledNamespace,
  ownManifest,
  pipelineFilter,
  podManifests,
  serviceManifests,
  serviceRoute,
} from '#test/support/fixtures/mesh-manifests.ts';
import type { Mesh } from '#test/support/gateway/mesh.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { NetworkPod, nodeAddress, startPodOperator, testPod } from '#test/support/kubernetes/network-pods.ts';
import type { Program } from '#test/support/program.ts';
import { until } from '#test/support/until.ts';

const application = join(import.meta.dirname, 'application.ts');
const orders = new NetworkPod(testPod('shop/orders', 'orders', 11));
const stock = new NetworkPod({ ...testPod('shop/stock', 'stock', 12), skippedPorts: [9100] });
/** This Pod is listed as ready, but no application runs in it. */
const stopping = new NetworkPod(testPod('shop/stopping', 'stock', 13));
const explicit = new NetworkPod({ ...testPod('shop/rates', 'rates', 14), explicit: { port: 8080, isUsed: true } });
const outsider = new NetworkPod(testPod('other/outsider', 'outsider', 15));
/** This Pod has the annotation that hides the addresses of its callers, and knows the networks of the cluster. */
const legacy = new NetworkPod(testPod('shop/legacy', 'legacy', 16));
const ports = [
  { name: 'http', port: 80, targetPort: 8080 },
  ...Object.entries({
    second: 8081,
    irregular: 8083,
    trailers: 8084,
    grpc: 7070,
    secure: 8443,
    'http-with-tls': 7443,
    sql: 5432,
    db: 3306,
    chat: 5000,
  }).map(([name, port]) => ({
    name,
    port,
  })),
];
const probes = {
  '/well': { type: 'httpGet', port: 8080, path: '/', timeoutSeconds: 20 },
  '/sick': { type: 'httpGet', port: 8443, scheme: 'HTTPS', path: 'sick', timeoutSeconds: 20 },
  '/irregular': { type: 'httpGet', port: 8083, timeoutSeconds: 20 },
  '/silent': { type: 'httpGet', port: 8080, path: '/silent', timeoutSeconds: 1 },
  '/open': { type: 'tcpSocket', port: 3306, timeoutSeconds: 20 },
  '/closed': { type: 'tcpSocket', port: 1, timeoutSeconds: 20 },
  '/grpc': { type: 'grpc', port: 7070, timeoutSeconds: 20 },
  '/h2c': { type: 'httpGet', port: 7070, protocol: 'HTTP2', timeoutSeconds: 20 },
  '/grpc-tls': { type: 'grpc', port: 7443, mode: 'TLS', timeoutSeconds: 20 },
  '/kubelet': { type: 'httpGet', port: 8080, path: '/kubelet', timeoutSeconds: 20 },
  '/repeated': {
    type: 'httpGet',
    port: 8080,
    path: '/repeated',
    httpHeaders: [
      { name: 'X-Part', value: 'a' },
      { name: 'x-part', value: 'b' },
      { name: 'Accept', value: '' },
    ],
    timeoutSeconds: 20,
  },
  '/no-grpc': { type: 'grpc', port: 1, timeoutSeconds: 20 },
};
const pools = {
  caller: { service: { name: 'stock-6', port: 80 } },
  plain: { service: { name: 'stock-6', port: 80 }, healthCheck: { interval: '1s', timeout: '20s' } },
  secure: { service: { name: 'stock-6', port: 8443 }, serviceScheme: 'https', tlsVerify: false },
};
const gatewayApi = { apiVersion: 'gateway.networking.k8s.io/v1', metadata: { namespace: 'shop', name: 'db' } };
const base = [
  labelledNamespace('shop'),
  ...[orders, stock, stopping, explicit, legacy].flatMap(({ pod }) => podManifests(pod)),
  ...serviceManifests('shop/stock', { clusterIPs: ['10.96.0.12'], ports, pods: [stock.pod, stopping.pod] }),
  ...serviceManifests('shop/stock-6', { clusterIPs: ['fd00:96::12'], ports, pods: [stock.pod] }),
  ...serviceManifests('shop/uncalled', { clusterIPs: ['10.96.0.13'], ports, pods: [stock.pod] }),
  ...serviceManifests('shop/rates', { clusterIPs: ['10.96.0.14'], ports: ports.slice(0, 1), pods: [explicit.pod] }),
  ...Object.entries(pools).map(([name, pool]) =>
    ownManifest('Pipeline', `shop/${name}`, { filters: [{ name: 'proxy', kind: 'Proxy', pools: [pool] }] }),
  ),
  ownManifest('HTTPServer', 'shop/web', {
    port: 8000,
    rules: [{ paths: Object.keys(pools).map((backend) => ({ path: `/${backend}`, backend })) }],
  }),
  {
    ...gatewayApi,
    kind: 'Gateway',
    spec: { gatewayClassName: 'easegress', listeners: [{ name: 'db', protocol: 'TCP', port: 3306 }] },
  },
  {
    ...gatewayApi,
    kind: 'TCPRoute',
    spec: { parentRefs: [{ name: 'db' }], rules: [{ backendRefs: [{ name: 'stock-6', port: 3306 }] }] },
  },
];
const run = new AsyncDisposableStack();
let mesh: Mesh;
let ordersSidecar: Program;

const failed = (): string => 'failed';
const curl = (pod: NetworkPod, line: string): Promise<string> =>
  pod.run('env', '-i', 'curl', '-ks', '-m', '30', ...line.split(' ')).catch(failed);
const talk = (pod: NetworkPod, host: string, port: number): Promise<string> =>
  pod.run('timeout', '40', process.execPath, application, 'talk', host, String(port), '3000000').catch(failed);
const send = (pod: NetworkPod, host: string, port: number, text = ''): Promise<string> =>
  pod.run(process.execPath, application, 'send', host, String(port), text).catch(failed);
const forged = '-H X-Mesh-Client-Id:forged -H x_mesh_client_address:forged -H X-Forwarded-For:192.0.2.9';
const ordersId = workloadId('shop', 'orders');
const echoed = 'hello from stock 3000000';
const serviceMesh = (...services: object[]): object => ownManifest('ServiceMesh', 'shop/shop', { services });

function isCurrent(): boolean {
  return mesh.operator.control.sessions.rows('all').every(({ version, wanted }) => version === wanted);
}

async function apply(...more: object[]): Promise<void> {
  await mesh.apply(asYaml([...base, ...more]));
  await until('all sidecars have the change', isCurrent, 60);
}

beforeAll(async () => {
  mesh = run.use(await startPodOperator(asYaml(base), ['--console', '--debug-port=0']));
  for (const pod of [orders, stock, stopping, explicit, outsider, legacy]) await run.use(pod).connect();
  for (const pod of [stock, explicit, outsider, legacy])
    pod.start('application', process.execPath, application, 'serve', pod.pod.app);
  // The second run replaces the rules of the first.
  await stock.redirect(['--skip-incoming-ports=8080']);
  await Promise.all([
    orders.redirect(['--skip-outgoing-ports=8082']),
    stock.redirect(['--skip-incoming-ports=9100']),
    stopping.redirect(),
    legacy.redirect([
      '--client-address=pod',
      '--networks=10.96.0.0/12,10.10.0.8/29',
      '--skip-outgoing-networks=10.10.0.15,fd00:10::15/128',
    ]),
  ]);
  [ordersSidecar] = await Promise.all([
    orders.startSidecar(mesh, ['--withdrawn-idle=2s']),
    stock.startSidecar(mesh, [`--probes=${JSON.stringify(probes)}`]),
    stopping.startSidecar(mesh),
    legacy.startSidecar(mesh),
  ]);
  const flags = ['--threads=0', '--admin=127.0.0.1:0', '--access-log=off', ...mesh.access];
  run.use(await startProxy(readProxySettings(flags, {}), { log: watchedLog() }));
}, 240_000);

afterAll(() => run.disposeAsync());

function callsThatAlwaysWork(): void {
  it.each([
    ['10.96.0.12', 'stock:8080 1.1'],
    ['10.96.0.12:8081 -H Host:rates', 'stock:8081 1.1'],
    ['10.96.0.12/.well-known/acme-challenge/token', 'stock:8080 1.1'],
    ['10.96.0.12:7070 --http2-prior-knowledge', 'stock:7070 2.0'],
    ['10.96.0.12/[1-4] -d body', 'stock:8080 1.1'.repeat(4)],
    ['https://10.96.0.12:8443', 'stock:8443 1.1'],
    ['[fd00:96::12]', 'stock:8080 1.1'],
    ['10.10.0.12:8080', 'stock:8080 1.1'],
    ['[fd00:10::12]:7070 --http2-prior-knowledge', 'stock:7070 2.0'],
    ['10.10.0.12:9100', 'stock:9100 1.1'],
    ['10.10.0.15:8080', 'outsider:8080 1.1'],
    ['https://[fd00:10::15]:8443', 'outsider:8443 1.1'],
  ])('lets a member call %s', async (line, answer) => {
    expect(await curl(orders, line)).toBe(answer);
  });

  it.each([
    ['10.96.0.12', 3306],
    ['10.96.0.12', 5000],
    ['fd00:10::12', 3306],
  ])('relays TCP to %s:%i, where the server speaks first', async (host, port) => {
    expect(await talk(orders, host, port)).toBe(echoed);
  });

  it.each([
    ['[fd00:96::12]/caller', 'fd00:10::11'],
    ['10.96.0.12/caller', '10.10.0.11'],
    ['10.96.0.12/caller -H Connection:X-Mesh-Client-Id,X-Mesh-Client-Address', '10.10.0.11'],
    ['10.96.0.12:7070/caller --http2-prior-knowledge', '10.10.0.11'],
    ['10.10.0.12:8080/caller', '10.10.0.11'],
  ])('shows the application who calls %s, whatever the request claims', async (line, address) => {
    expect(await curl(orders, `${line} ${forged}`)).toBe(`${address} ${address} ${ordersId}`);
  });

  it("keeps the caller's address for TCP, and for HTTP from callers that take turns", async () => {
    expect(await send(orders, '10.96.0.12', 5432)).toBe('::ffff:10.10.0.11');
    expect(await send(orders, 'fd00:10::12', 5432)).toBe('fd00:10::11');
    for (const line of ['10.10.0.12:8080/caller', '10.10.0.12:7070/caller --http2-prior-knowledge']) {
      for (const pod of [orders, stopping, orders])
        expect((await curl(pod, line)).split(' ')[0]).toBe(pod.pod.addresses[0]);
    }
  });

  it('lets a member call an HTTP port that serves TLS', async () => {
    expect(await curl(orders, 'https://10.96.0.12:7443')).toBe('stock:7443 2.0');
  });

  it('relays an upgraded connection', async () => {
    const headers = {
      connection: 'upgrade',
      upgrade: 'websocket',
      'sec-websocket-version': 13,
      'sec-websocket-key': btoa('0123456789abcdef'),
    };
    const script = `http.get('http://10.96.0.12', ${JSON.stringify({ headers })}).on('upgrade', (_, socket, head) => { socket.unshift(head); socket.pipe(process.stdout); })`;
    expect(await orders.run(process.execPath, '-e', script)).toBe('upgraded');
  });

  it('lets a Pod call its own Service', async () => {
    expect(await curl(stock, '[fd00:96::12]')).toBe('stock:8080 1.1');
  });

  it('lets the gateway reach a Pod with HTTP, TLS and TCP', async () => {
    await expect.poll(() => curl(outsider, `${nodeAddress}:8000/plain`)).toBe('stock:8080 1.1 10.10.0.15');
    expect(await curl(outsider, `${nodeAddress}:8000/secure`)).toBe('stock:8443 1.1 10.10.0.15');
    expect(await talk(outsider, nodeAddress, 3306)).toBe(echoed);
  });

  it.each([9999, 13_001, 13_002])('does not expose port %i', async (port) => {
    expect([await curl(outsider, `10.10.0.12:${port}`), await curl(orders, `10.10.0.12:${port}`)]).toEqual([
      'failed',
      'failed',
    ]);
  });
}

it('says that the rules need NET_ADMIN', async () => {
  await expect(outsider.redirect([], ['setpriv', '--bounding-set=-net_admin'])).rejects.toThrow(
    'needs the capability NET_ADMIN',
  );
});

describe('with the label alone', () => {
  callsThatAlwaysWork();

  it('admits clients without a sidecar', async () => {
    expect(await curl(outsider, '10.10.0.12:8080')).toBe('stock:8080 1.1');
    expect(await curl(outsider, 'https://[fd00:10::12]:8443')).toBe('stock:8443 1.1');
    expect(await talk(outsider, '10.10.0.12', 3306)).toBe(echoed);
  });

  it.each([
    ['a member', 'STATS', orders, '10.96.0.12'],
    ['a client without a sidecar', '', outsider, '10.10.0.12'],
  ])('answers %s that sends %j and half-closes before its protocol is known', async (_, text, pod, host) => {
    expect(await send(pod, host, 5000, text)).toBe(`hello from stock${text}`);
  });

  it('keeps the address of a client without a sidecar, from any network', async () => {
    await outsider.run('ip', 'address', 'add', '203.0.113.7/32', 'dev', 'eth0');
    await stock.run('ip', 'route', 'add', '203.0.113.7', 'dev', 'eth0');
    expect(await curl(outsider, '10.10.0.12:8080/caller --interface 203.0.113.7')).toBe('203.0.113.7');
    expect(await send(outsider, 'fd00:10::12', 5432)).toBe('fd00:10::15');
  });

  it("shows the Pod's own address if its annotation asks for that", async () => {
    expect(await curl(outsider, '10.10.0.16:8080/caller')).toBe('10.10.0.16');
  });

  it('lets no client of the gateway name a caller', async () => {
    await expect.poll(() => curl(outsider, `${nodeAddress}:8000/caller ${forged}`)).toBe('fd00:10::1');
  });

  it.each([
    ['is outside the networks of the cluster', '10.10.0.1', 'ECONNREFUSED'],
    ['is exempt', '10.10.0.15', 'ECONNREFUSED'],
    ['is exempt', 'fd00:10::15', 'ECONNREFUSED'],
    ['is in the cluster', '10.10.0.14', 'connected'],
    ['is of a family without networks', 'fd00:10::1', 'connected'],
  ])('connects to a closed port of an address that %s, %s: %s', async (_, host, outcome) => {
    const script = `const done = (text) => { console.log(text); process.exit(); };
      net.connect(1, '${host}', () => done('connected')).on('error', ({ code }) => done(code === 'ECONNRESET' ? 'connected' : code))`;
    expect(await legacy.run(process.execPath, '-e', script)).toBe(`${outcome}\n`);
  });

  it('lets an application keep and cancel a thousand streams on one connection', async () => {
    expect(await orders.run(process.execPath, application, 'streams', '10.96.0.12', '7070', '1000')).toBe(
      'stock:7070 2.0',
    );
  });

  it('passes a long URL, many headers and trailers on', async () => {
    const line = `10.96.0.12:8084/?${'a'.repeat(30_000)} --raw${' -H X:1'.repeat(300)}`;
    expect(await curl(orders, line)).toContain('X-Sum: trailer');
  });

  it('serves irregular HTTP, and says how to reach an application whose responses are ambiguous', async () => {
    expect(await curl(orders, '10.96.0.12:8083 --include')).toMatch(/^HTTP\/1.1 200 /);
    expect(await curl(orders, '10.96.0.12:8083/ambiguous')).toContain('`appProtocol: tcp`');
  });

  it.each([
    ['gets the answers of a Pod that has only left its Service', 'up', ['late', 'ready late']],
    [
      'gives up on a Pod that has left its Service and is gone',
      'down',
      [expect.stringContaining('withdrawn'), 'ready ECONNRESET'],
    ],
  ])('%s', { timeout: 120_000 }, async (_, link, answers) => {
    const old = {
      clusterIPs: ['10.96.0.16'],
      ports: [
        { name: 'redis', port: 6379 },
        { name: 'http', port: 8081 },
      ],
    };
    await apply(...serviceManifests('shop/old', { ...old, pods: [legacy.pod] }));
    const script = `const socket = net.connect(6379, '10.96.0.16').once('data', () => socket.write('PING'));
      socket.on('error', ({ code }) => process.stdout.write(code)).pipe(process.stdout)`;
    const outcomes = [curl(orders, '10.96.0.16:8081/slow -d body'), orders.run(process.execPath, '-e', script)];
    await expect.poll(() => legacy.run('ss', '-Hti', 'sport = 6379')).toContain('bytes_received:4 ');
    await expect.poll(() => legacy.run('ss', '-Hti', 'sport = 8081')).toContain('bytes_received:');
    await using restore = new AsyncDisposableStack();
    restore.defer(() => legacy.setLink('up'));
    await legacy.setLink(link);
    await mesh.apply(asYaml([...base, ...serviceManifests('shop/old', { ...old, pods: [] })]));
    expect(await Promise.all(outcomes)).toEqual(answers);
  });

  it('shows in the console which calls are encrypted', async () => {
    const client = await ConsoleClient.open(mesh.operator.consoleLink ?? '');
    const calls = async () =>
      (await client.get('/api/calls', {})).rows.map(({ from, to, isCleartext }) => `${from} ${to} ${isCleartext}`);
    await expect
      .poll(calls)
      .toEqual(expect.arrayContaining(['shop/orders shop/stock false', 'outside shop/stock true']));
    const { rows } = await client.get('/api/mesh', {});
    expect(rows.find(({ name }) => name === 'shop/stock')).toMatchObject({
      mode: 'permissive',
      encrypted: 'all',
      sidecars: 2,
      instances: 2,
    });
  });

  it('counts a gRPC failure as a failure, in the metrics and in `top`', async () => {
    const broken = { clusterIPs: ['10.96.0.17'], ports: [{ name: 'grpc', port: 7071 }], pods: [stock.pod] };
    await apply(...serviceManifests('shop/broken', broken));
    await curl(orders, '10.96.0.17:7071 --http2-prior-knowledge -H content-type:application/grpc -d message');
    await expect
      .poll(() => curl(outsider, '10.10.0.11:13000/metrics'))
      .toContain('destination_service="broken",canary="",response_code="200",grpc_status="13"} 1');
    const top = async (...argv: string[]) =>
      (await runCommand(topCommand, ['--debug', String(mesh.operator.debugPort), ...argv])).out;
    const failing = /^shop\/orders +shop\/broken +[\d.<]+ +0% +[\d.]+m?s +[\d.]+m?s +yes$/m;
    await expect.poll(() => top(), { timeout: 60_000, interval: 1000 }).toMatch(failing);
    const focused = await top('--view=calls', 'service/broken');
    expect(focused).toMatch(
      /calls fail between 1 pair of services[^]*\nFROM +TO +REQ\/S +SUCCESS +MEAN +P99 +ENCRYPTED\n/,
    );
    expect(focused).toMatch(failing);
    expect(focused.split('ENCRYPTED\n')[1]).toMatch(/^(?:.*shop\/broken .*\n)+$/);
  });

  it('runs a Pipeline for the one port that a route names', async () => {
    const filters = [{ name: 'mark', kind: 'RequestAdaptor', header: { set: { 'X-Mark': 'marked' } } }];
    const rule = { filters: [pipelineFilter('mark')], backendRefs: [{ name: 'stock-6', port: 8081 }] };
    await apply(
      ownManifest('Pipeline', 'shop/mark', { filters }),
      serviceRoute('shop/stock', { name: 'stock', port: 80 }, [rule]),
    );
    expect([await curl(orders, '10.96.0.12'), await curl(orders, '10.96.0.12:8081')]).toEqual([
      'stock:8081 1.1 marked',
      'stock:8081 1.1',
    ]);
  });

  it('closes cleartext connections when the namespace becomes strict', async () => {
    const socket = connect(3306, '10.10.0.12');
    await once(socket, 'data');
    const reset = once(socket, 'error');
    await apply(serviceMesh());
    expect(await reset).toMatchObject([{ code: 'ECONNRESET' }]);
  });
});

describe('with a strict ServiceMesh', () => {
  beforeAll(() => apply(serviceMesh({ name: 'stock' }, { name: 'rates' })));
  callsThatAlwaysWork();

  it.each(['10.10.0.12:8080', '[fd00:10::12]:8080', 'https://10.10.0.12:8443', '10.10.0.12:8082'])(
    'refuses a client without a sidecar at %s',
    async (line) => {
      expect(await curl(outsider, line)).toBe('failed');
    },
  );

  it('names the gateway as the caller of its requests', async () => {
    await expect
      .poll(() => curl(outsider, `${nodeAddress}:8000/caller ${forged}`))
      .toBe(`fd00:10::1 fd00:10::1 ${gatewayId}`);
  });

  it('lets no request reach a strict HTTP port unparsed', async () => {
    const noAnswer = /^(?:failed)?$/;
    const request = 'GET /caller HTTP/1.1\r\nHost: stock\r\nX-Mesh-Client-Id: forged\r\n\r\n';
    expect(await send(orders, '10.96.0.12', 80, `\r\n${request}`)).toMatch(noAnswer);
    expect(await send(orders, '10.10.0.12', 8080, `\r\n${request}`)).toMatch(noAnswer);
  });

  it('leaves exempt ports alone', async () => {
    expect([await curl(outsider, '10.10.0.12:9100'), await curl(orders, '10.10.0.12:8082')]).toEqual([
      'stock:9100 1.1',
      'failed',
    ]);
    expect(await curl(stopping, '10.10.0.12:8082')).toBe('stock:8082 1.1');
  });

  it('answers probes with a status and nothing else', async () => {
    const paths = [...Object.keys(probes), '/', '/well/more'].join(',');
    expect(await curl(outsider, `-w %{http_code}, 10.10.0.12:13003{${paths}}`)).toBe(
      '200,500,200,503,200,503,200,200,200,200,200,503,404,404,',
    );
  });

  it('lets both modes call each other', async () => {
    await explicit.startSidecar(mesh);
    expect(await curl(explicit, '-x 127.0.0.1:13002 stock')).toBe('stock:8080 1.1 127.0.0.1');
    for (const address of ['10.96.0.14', '10.10.0.14:8080'])
      expect(await curl(orders, address)).toBe('rates:8080 1.1 10.10.0.11');
    expect(await curl(orders, `10.96.0.14/caller ${forged}`)).toBe(`127.0.0.1 10.10.0.11 ${ordersId}`);
  });

  it('admits no opaque TCP from a caller that is limited to some paths', async () => {
    await apply(serviceMesh({ name: 'stock', tenant: 'store', allow: [{ from: ['orders'], pathRegex: '/public' }] }));
    for (const address of ['10.96.0.12', '[fd00:96::12]', '10.10.0.12:8080']) {
      expect(await curl(orders, `${address}/public`)).toBe('stock:8080 1.1');
      expect(await curl(orders, `${address}/private`)).toContain('does not allow this caller');
    }
    expect([await talk(orders, '10.96.0.12', 3306), await curl(orders, '-x 10.96.0.12:80 stock/private')]).toEqual([
      'failed',
      'failed',
    ]);
  });

  it('admits every caller before the ServiceMesh arrives and after it is deleted', async () => {
    const guard = serviceMesh({ name: 'stock', tenant: 'store', allow: [{ from: ['orders'], pathRegex: '/public' }] });
    const admitted: boolean[] = [];
    for (const objects of [[], [guard], []]) {
      await apply(...objects);
      admitted.push((await curl(orders, '10.96.0.12/private')) === 'stock:8080 1.1');
    }
    expect(admitted).toEqual([true, false, true]);
  });

  it('keeps known destinations without an operator, and refuses a first call', async () => {
    await apply(serviceMesh());
    await mesh.stopOperator();
    await ordersSidecar[Symbol.asyncDispose]();
    await orders.startSidecar(mesh);
    expect([await curl(orders, '10.96.0.12'), await curl(orders, '10.10.0.15:8080')]).toEqual([
      'stock:8080 1.1',
      'outsider:8080 1.1',
    ]);
    expect(await curl(orders, '10.96.0.13')).toBe('failed');
    expect(await curl(outsider, '10.10.0.11:13000/metrics')).toContain('direction="outgoing",handling="unresolved"} 1');
    await mesh.startOperator();
    await expect.poll(() => curl(orders, '10.96.0.13'), { timeout: 60_000 }).toBe('stock:8080 1.1');
    const { view } = mesh.operator.control.sessions.opened('sidecars').find(({ proxy }) => proxy === 'orders') ?? {};
    expect(view?.has('mesh/to/fd00:96::12')).toBe(true);
  });
});
