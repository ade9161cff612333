// What each backend of each route answered, under our names and under those of ingress-nginx.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

type Fields = Readonly<Record<string, unknown>>;

const stack = new AsyncDisposableStack();
const ports = { http: 0, own: 0, app: 0 };
let world: World;

function gatewayObject(kind: string, name: string, spec: Fields): Fields {
  return { apiVersion: 'gateway.networking.k8s.io/v1', kind, metadata: { name }, spec };
}

/** Requests with the path `/next` go to the Service `refusing`. */
function splitRoute(header: string, weight: number): string {
  const filters = [{ type: 'RequestHeaderModifier', requestHeaderModifier: { set: [{ name: header, value: '1' }] } }];
  const rules = [
    { filters, backendRefs: [{ name: 'app', port: 80, weight }] },
    { matches: [{ path: { value: '/next' } }], backendRefs: [{ name: 'refusing', port: 80 }] },
  ];
  return manifest(gatewayObject('HTTPRoute', 'split', { parentRefs: [{ name: 'web' }], hostnames: ['split'], rules }));
}

const proxyTo = (...pools: Fields[]): Fields => ({ name: 'proxy', kind: 'Proxy', pools });
const poolOf = (name: string): Fields => ({ service: { name, port: 80 } });
const canaryOf = (host: string, to: string): Fields =>
  nginxIngress(
    `${host}-canary`,
    { canary: 'true', 'canary-by-header': 'Host', 'canary-by-header-value': host },
    { host, paths: { '/': to } },
  );

beforeAll(async () => {
  Object.assign(ports, { http: await reservePort(), own: await reservePort() });
  ports.app = stack.use(await startEchoUpstream('app')).port;
  const [emptyService = {}] = service('empty', 1);
  const listeners = [{ name: 'http', protocol: 'HTTP', port: ports.http }];
  const branches = ['first', 'second'].map((filter) => [{ filter, namespace: filter }]);
  const objects = [
    ...service('app', ports.app),
    ...service('other', ports.app),
    ...service('refusing', await reservePort()),
    emptyService,
    gatewayObject('Gateway', 'web', { gatewayClassName: 'easegress', listeners }),
    nginxIngress('shop', {}, { paths: { '/': 'app', '~/v1.0': 'other' } }),
    nginxIngress('rewritten', { 'rewrite-target': '/$1' }, { paths: { '~/api/(.*)': 'app' } }),
    nginxIngress('denied', { 'whitelist-source-range': '192.0.2.0/24' }),
    nginxIngress('paged', { 'custom-http-errors': '503', 'default-backend': 'other' }),
    canaryOf('paged', 'refusing'),
    nginxIngress('falling', {}),
    canaryOf('falling', 'empty'),
    nginxIngress('secure', {}, { spec: { tls: [{ hosts: ['secure'], secretName: 'secure-tls' }] } }),
    tlsSecret('secure-tls', testAuthority('metrics').server('secure')),
    object('HTTPServer', 'own', {
      address: '127.0.0.1',
      port: ports.own,
      rules: [
        {
          paths: [
            ...['pools', 'urls', 'retried', 'cached', 'both'].map((name) => route(`/${name}`, name)),
            { pathPrefix: '/inline', backendPool: { servers: [{ url: `http://127.0.0.1:${ports.app}` }] } },
          ],
        },
      ],
    }),
    proxying('urls', ports.app),
    pipeline('retried', [proxyTo({ service: { name: 'refusing', port: 'http' }, retryPolicy: 'again' })], {
      resilience: [{ name: 'again', kind: 'Retry', maxAttempts: 3, waitDuration: '1ms' }],
    }),
    proxying('cached', ports.app, {
      memoryCache: { expiration: '1m', maxEntryBytes: 4096, codes: [200], methods: ['GET'] },
    }),
    pipeline(
      'both',
      [
        { ...proxyTo({ service: { name: 'app', port: 'http' } }), name: 'first' },
        { ...proxyTo({ service: { name: 'other', port: 'http' } }), name: 'second' },
      ],
      { flow: [{ parallel: { branches } }] },
    ),
  ];
  world = stack.use(
    await startWorld({
      threads: 2,
      flags: { 'nginx-metrics': 'true', 'nginx-metrics-namespace': 'edge' },
      operatorFlags: { 'ingress-ports': `${ports.http},${await reservePort()}`, 'nginx-class': 'nginx' },
      manifests: { 'all.yaml': manifest(...objects), 'split.yaml': splitRoute('X-A', 1), 'pools.yaml': pools('app') },
    }),
  );
});
afterAll(() => stack.disposeAsync());

function pools(main: string): string {
  const candidate = { ...poolOf('refusing'), filter: { urls: [{ url: { prefix: '/pools/next' } }] } };
  return manifest(pipeline('pools', [proxyTo(candidate, poolOf(main))]));
}

/** The lines of a metric that contain `selector`, sorted, with only the values of the chosen labels and their own. */
async function samples(metric: string, selector: string, labels: readonly string[], of = world): Promise<string[]> {
  const lines = (await of.metrics()).filter((line) => line.startsWith(`${metric}{`) && line.includes(selector));
  const valuesOf = (line: string) => labels.map((label) => new RegExp(`[{,]${label}="([^"]*)"`).exec(line)?.[1]);
  return lines.map((line) => [...valuesOf(line), line.split(' ').at(-1)].join(' ')).toSorted();
}

const callsOf = (name: string, of = world) =>
  samples(
    'easegress_backend_requests_total',
    `route_name="${name}"`,
    ['backend', 'backend_port', 'canary', 'status'],
    of,
  ).then((all) => all.filter((sample) => !sample.endsWith(' 0')));
const requestsOf = (name: string, metric = 'requests') =>
  samples(`nginx_ingress_controller_${metric}`, `ingress="${name}"`, ['path', 'service', 'canary', 'method', 'status']);

describe('the series of backends', () => {
  it('name the Services of an HTTPRoute, and go on when its filters and weights are edited', async () => {
    for (const target of ['/', '/', '/next']) await world.get(ports.http, target, 'split');
    await world.write('split.yaml', splitRoute('X-B', 7));
    await world.get(ports.http, '/', 'split');
    await expect.poll(() => callsOf('split')).toEqual(['app 80 false 200 3', 'refusing 80 false 503 1']);
    expect(await world.metrics()).toContain(
      'easegress_backend_request_duration_seconds_count{route_namespace="default",route_kind="HTTPRoute",route_name="split",backend="app",backend_port="80",canary="false"} 3',
    );
  });

  it('count each call of an HTTPServer once, by Service or else by Pipeline, and no answer from the cache', async () => {
    const targets = ['pools', 'pools/next', 'urls', 'retried', 'cached', 'cached', 'both', 'inline'];
    for (const target of targets) await world.get(ports.own, `/${target}`);
    await world.write('pools.yaml', pools('other'));
    await world.get(ports.own, '/pools');
    await expect
      .poll(() => callsOf('own'))
      .toEqual([
        '  false 200 1',
        'app 80 false 200 1',
        'app http false 200 1',
        'cached  false 200 1',
        'other 80 false 200 1',
        'other http false 200 1',
        'refusing 80 true 503 1',
        'refusing http false 503 1',
        'urls  false 200 1',
      ]);
  });

  it('count a canary without endpoints as failing, although the stable backend answers for it', async () => {
    expect((await world.get(ports.http, '/', 'falling')).status).toBe(200);
    await expect.poll(() => callsOf('falling')).toEqual(['app http false 200 1', 'empty http true 503 1']);
    expect(await requestsOf('falling')).toEqual(['/ app  GET 200 1']);
  });

  it('are bounded by --max-series, and leave the names of ingress-nginx out by default', async () => {
    const port = await reservePort();
    const paths = [route('/next', 'next'), route('/', 'first')];
    const manifests = {
      'all.yaml': manifest(server('web', port, paths), proxying('first', ports.app), proxying('next', ports.app)),
    };
    await using small = await startWorld({ via: 'in-process', manifests, flags: { 'max-series': '1' } });
    const refused = async () =>
      (await small.metrics()).find((line) => line.startsWith('easegress_metrics_names_refused'));
    const before = Number((await refused())?.split(' ')[1]);
    for (const target of ['/', '/next']) await small.get(port, target);
    await expect.poll(refused).toBe(`easegress_metrics_names_refused ${before + 1}`);
    expect(await callsOf('web', small)).toEqual(['first  false 200 1']);
    expect((await small.metrics()).filter((line) => line.includes('nginx_'))).toEqual([]);
  });
});

describe('the metrics of ingress-nginx', () => {
  it('have its labels, with the paths of the Ingress and never the text of a client', async () => {
    for (const method of ['GET', 'PURGE', 'BREW'])
      await world.ask(ports.http, `${method} /v1.0/secret HTTP/1.1\r\nHost: shop\r\nConnection: close\r\n\r\n`);
    await world.get(ports.http, '/api/secret', 'rewritten');
    const labels =
      'controller_class="k8s.io/ingress-nginx",controller_namespace="edge",controller_pod="proxy-0",namespace="default",ingress="shop",host="shop",path="/v1.0",method="GET",service="other",canary="",status="200"';
    await expect.poll(() => requestsOf('rewritten')).toEqual(['/api/(.*) app  GET 200 1']);
    const lines = await world.metrics();
    const histograms = ['request_duration_seconds', 'response_duration_seconds', 'request_size', 'response_size'];
    for (const name of ['requests', ...histograms.map((each) => `${each}_count`)])
      expect(lines).toContain(`nginx_ingress_controller_${name}{${labels}} 1`);
    expect((await requestsOf('shop')).join()).toContain('OTHER');
    expect(lines.filter((line) => /secret"|PURGE|BREW/.test(line))).toEqual([]);
  });

  it('count what the gateway answers itself, which is no answer of the backend', async () => {
    await world.get(ports.http, '/', 'denied');
    await world.get(ports.http, '/', 'secure');
    await expect.poll(() => requestsOf('denied')).toEqual(['/ app  GET 403 1']);
    await expect.poll(() => requestsOf('secure')).toEqual(['/ app  GET 308 1']);
    expect(await requestsOf('denied', 'response_duration_seconds_count')).toEqual([]);
    expect(await callsOf('denied')).toEqual([]);
  });

  it("count a canary's failure for the canary, even if an error page replaces it", async () => {
    const { status } = await world.get(ports.http, '/', 'paged');
    await expect.poll(() => callsOf('paged')).toEqual(['other 80 false 200 1', 'refusing http true 503 1']);
    expect(await requestsOf('paged')).toEqual([`/ app default-refusing-http GET ${status} 1`]);
  });

  it('say when a certificate expires', async () => {
    const [sample = ''] = await samples('nginx_ingress_controller_ssl_expire_time_seconds', '', [
      'namespace',
      'secret_name',
      'host',
    ]);
    expect(sample).toMatch(/^default secure-tls secure \d+$/);
    expect((Number(sample.split(' ')[3]) - Date.now() / 1000) / 86_400).toBeCloseTo(90, 0);
  });
});
