// A real Prometheus scrapes a gateway with healthy and failing routes, functions and an MQTT broker, an operator on a real API server,
// and an operator with a sidecar and a registry that is down.
// Every query of the dashboards must then return data, and every metric of the alerts must exist.

import { readdirSync, readFileSync } from 'node:fs';
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import mqtt from 'mqtt';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { selfMadeCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { installCrds, startApiServer } from '#test/support/kubernetes/api-server.ts';
import { ClusterFleet } from '#test/support/kubernetes/cluster-fleet.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { manifest, mock, object, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { startMesh, type Mesh } from '#test/support/gateway/mesh.ts';
import { reservePort } from '#test/support/ports.ts';
import { serve } from '#test/support/kubernetes/replicas.ts';
import { inline } from '#test/support/fixtures/tls-manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { until } from '#test/support/until.ts';
import { monitoringFolder, prometheusProgram, startPrometheus, type Prometheus } from './prometheus-server.ts';

const stack = new AsyncDisposableStack();
/** Objects and filters cannot have such a name, but a proxy can. */
const hostile = 'a"} 1\n# EOF\\ <b>ü\u{1F600}';
const traceId = '0af7651916cd43dd8448eb211c80319c';
const targets = 5;
let prometheus: Prometheus;
let world: World;

const inlineFunction = (result: string) => ({
  runtime: 'inline',
  source: { inline: `export default () => ${result}` },
});

/** A pipeline that one test breaks, so that the gateway has a bad change to report. */
const release = (code: number): string =>
  manifest(pipeline('release', [{ name: 'mock', kind: 'Mock', rules: [{ match: {}, code }] }]));

beforeAll(async () => {
  // The function `exits` fails on purpose.
  allowLoggedError('process.exit(1)');
  const [port, inner, secure, closed] = [
    await reservePort(),
    await reservePort(),
    await reservePort(),
    await reservePort(),
  ];
  const [brokerPort, releasePort] = [await reservePort(), await reservePort()];
  const paths = ['ok', 'dead', 'breaker', 'ejected', 'limited', 'keys'].map((name) => route(`/${name}`, name));
  const tracing = { serviceName: 'web', exporter: { zipkin: { endpoint: `http://127.0.0.1:${closed}/api/v2/spans` } } };
  const servers = [inner, closed].map((each) => ({ url: `http://127.0.0.1:${each}` }));
  const limit = { policies: [{ name: 'one', limitForPeriod: 1, limitRefreshPeriod: '1m', timeoutDuration: '0s' }] };
  const objects = manifest(
    server('web', port, paths, { tracing }),
    server('origin', inner, [route('/', 'hello')]),
    server('release', releasePort, [route('/', 'release')]),
    server('secure', secure, [route('/', 'hello')], inline(selfMadeCertificate(Date.now()))),
    object('AutoCertManager', 'down', { email: 'a@a.test', directoryURL: `https://127.0.0.1:${closed}/dir` }),
    server('auto', await reservePort(), [], {
      https: true,
      autoCert: true,
      rules: [{ host: 'auto.example.com', paths: [route('/', 'hello')] }],
    }),
    mock('hello', 'hello'),
    object('Consumer', 'acme', { keys: [{ sha256: sha256Hex('key-of-acme') }] }),
    pipeline('keys', [
      { name: 'keys', kind: 'ConsumerAuth' },
      { name: 'answer', kind: 'Mock', rules: [{ match: {}, code: 200 }] },
    ]),
    object('MQTTProxy', 'devices', {
      address: '127.0.0.1',
      port: brokerPort,
      anonymous: true,
      rules: ['Connect', 'Publish'].map((packetType) => ({ when: { packetType }, pipeline: 'bans' })),
    }),
    pipeline('bans', [{ name: 'bans', kind: 'ConnectControl', bannedClients: ['banned'], bannedTopics: ['banned'] }]),
    object('FunctionSpec', 'exits', { ...inlineFunction('process.exit(1)'), async: { enabled: true, maxAttempts: 1 } }),
    object('FunctionSpec', 'cold', { ...inlineFunction('new Response()'), scale: { idleTimeout: '1ms' } }),
    object('FunctionSpec', 'yearly', {
      ...inlineFunction('new Response()'),
      scale: { min: 1 },
      triggers: [{ cron: { schedule: '0 0 1 1 *' } }],
    }),
    proxying('ok', inner),
    proxying('dead', closed),
    proxying('ejected', inner, { servers, outlierDetection: { consecutiveFailures: 1 } }),
    proxying('checked', inner, { servers, healthCheck: { uri: '/', interval: '1s', fails: 1 } }),
    object('HTTPServer', 'checked', {
      address: '127.0.0.1',
      port,
      rules: [{ host: 'checked.test', paths: [route('/', 'checked')] }],
    }),
    pipeline(
      'breaker',
      [{ name: 'proxy', kind: 'Proxy', pools: [{ servers: servers.slice(1), circuitBreakerPolicy: 'fuse' }] }],
      {
        resilience: [{ name: 'fuse', kind: 'CircuitBreaker', slidingWindowSize: 1, waitDurationInOpenState: '10m' }],
      },
    ),
    pipeline('limited', [
      { name: 'limit', kind: 'RateLimiter', ...limit, defaultPolicyRef: 'one', urls: [{ url: { prefix: '/' } }] },
    ]),
  );
  const flags = { 'easegress-metrics': 'true', name: hostile };
  const ingressPort = await reservePort();
  const operatorFlags = { 'ingress-ports': `${ingressPort},${await reservePort()}` };
  const manifests = { 'all.yaml': objects, 'release.yaml': release(200) };
  world = stack.use(await startWorld({ manifests, threads: 2, flags, operatorFlags }));
  const findings = [...world.control.statuses.all.values()].flatMap(({ diagnostics }) => diagnostics);
  const fault = findings.find(({ severity }) => severity === 'error');
  if (fault !== undefined) throw new Error(fault.message);
  const api = stack.use(await startApiServer());
  await installCrds(api.access.kubeconfig);
  const cluster = stack.use(await ClusterFleet.create(api.access.kubeconfig, 1));
  const operator = await cluster.startOperator(1);
  await serve(cluster, 'hello');
  const mesh = stack.use(await startMeshWithRegistry(closed));
  const sidecar = await mesh.instance('orders');
  prometheus = stack.use(
    await startPrometheus({
      proxy: [world.proxy().admin.port],
      operator: [world.operatorAdminPort, operator.adminPort, mesh.operator.adminPort],
      sidecar: [sidecar.sidecar.admin.port],
    }),
  );

  const stop = new AbortController();
  const traffic = (async () => {
    while (!stop.signal.aborted) {
      for (const { pathPrefix } of paths) await world.get(port, String(pathPrefix));
      await world.ask(
        port,
        `GET /ok HTTP/1.1\r\nHost: a\r\nConnection: close\r\ntraceparent: 00-${traceId}-b7ad6b7169203331-01\r\n\r\n`,
      );
      await fetch(`http://127.0.0.1:${secure}/`).catch(() => 'not TLS, so the handshake fails');
      for (const prefer of ['respond-async', 'wait=10'])
        await (await fetch(`http://127.0.0.1:${ingressPort}/fn/default/exits`, { headers: { prefer } })).text();
      await world.get(ingressPort, '/fn/default/cold');
      for (let i = 0; i < 10; i++) await world.get(releasePort, '/');
      await (await fetch(`http://127.0.0.1:${port}/keys`, { headers: { 'x-api-key': 'key-of-acme' } })).text();
      await sidecar.call('stock');
      for (const clientId of ['banned', 'device']) await publishBanned(brokerPort, clientId);
      await sleep(200);
    }
  })();
  stack.defer(() => (stop.abort(), traffic));
  const scrapedOften = 'count_over_time(easegress_metrics_failed_total[1m]) >= 3';
  const isScraped = async (): Promise<boolean> =>
    (await prometheus.query(scrapedOften).catch(() => [])).length === targets;
  await until('all targets were scraped three times', isScraped, 90);
}, 300_000);
afterAll(() => stack.disposeAsync());

/** `stock` has no instances, and nothing listens at the port of the registry. */
function startMeshWithRegistry(port: number): Promise<Mesh> {
  const registry = {
    type: 'consul',
    endpoints: [`http://127.0.0.1:${port}`],
    announce: [{ namespace: 'default', names: ['*'] }],
  };
  return startMesh(
    manifest(
      object('ServiceMesh', 'shop', { services: [{ name: 'orders' }, { name: 'stock' }] }),
      object('ServiceRegistry', 'consul', registry),
      object('HTTPServer', 'web', { port: 8080, rules: [{ paths: [route('/', 'found')] }] }),
      pipeline('found', [{ name: 'proxy', kind: 'Proxy', pools: [{ serviceRegistry: 'consul', serviceName: 'a' }] }]),
    ),
  );
}

/** The broker refuses the client `banned`, and refuses this message from any other client. */
async function publishBanned(port: number, clientId: string): Promise<void> {
  const options = { clientId, protocolVersion: 5, reconnectPeriod: 0 } as const;
  const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${port}`, options, false).catch(() => null);
  client?.on('error', () => {}).publish('banned', '');
  await client?.endAsync();
}

interface Panel {
  readonly title: string;
  readonly targets?: readonly { expr: string; legendFormat: string }[];
  /** The panels of a collapsed row. */
  readonly panels?: readonly Panel[];
}

interface Model {
  readonly templating: { readonly list: readonly { readonly type: string; readonly query: string }[] };
  readonly panels: readonly Panel[];
}

/** Fills in the variables as Grafana does when all values are selected. */
function filled(query: string): string {
  return query.replaceAll('$__rate_interval', '1m').replaceAll(/\$\w+/g, '.*');
}

/** These queries only return values above zero, which would take an overload. Their series must still exist. */
const onlyUnderOverload = new Set(['connection: {{reason}}', 'shed: {{what}}', 'overload: {{resource}}']);

/**
 * These metrics only have series with a missing required filter, under a memory limit, with an unread object, with an AI
 * budget, or after a long stream.
 */
const absentAtRest = new Set([
  'easegress_operator_required_filter_missing_routes',
  'easegress_proxy_memory_limit_bytes',
  'easegress_operator_unread_inputs',
  'easegress_ai_budget_stale',
  'easegress_route_long_streams_total',
]);

describe.each(readdirSync(monitoringFolder).filter((name) => name.endsWith('.json')))('dashboard %s', (name) => {
  const { templating, panels } = JSON.parse(readFileSync(path.join(monitoringFolder, name), 'utf8')) as Model;

  it('has data in every query, with the labels of its legend', async () => {
    const empty: string[] = [];
    for (const { title, targets: queries = [] } of panels.flatMap((panel) => panel.panels ?? panel)) {
      for (const { expr, legendFormat } of queries) {
        const found = await prometheus.query(
          filled(onlyUnderOverload.has(legendFormat) ? expr.replace(/ > 0$/, '') : expr),
        );
        const labels = legendFormat.match(/(?<=\{\{)\w+/g) ?? [];
        const hasData = found.some(
          ({ metric, value }) => value[1] !== 'NaN' && labels.every((label) => label in metric),
        );
        if (!hasData) empty.push(`${title}: ${legendFormat}`);
      }
    }
    expect(empty).toEqual([]);
  });

  it('finds all processes for its variables', async () => {
    for (const { query } of templating.list.filter(({ type }) => type === 'query'))
      expect(await prometheus.query(filled(/^label_values\((.*), \w+\)$/.exec(query)?.[1] ?? ''))).toHaveLength(
        targets,
      );
  });
});

describe('Prometheus', () => {
  it('evaluates every alert on metrics that exist, and notices the failing routes', async () => {
    type Rules = { groups: { rules: { name: string; query: string; health: string; state: string }[] }[] };
    const rules = async () => (await prometheus.api<Rules>('rules')).groups[0]?.rules ?? [];
    const active = async () => (await rules()).filter(({ state }) => state !== 'inactive').map(({ name }) => name);
    world.put('release.yaml', release(500));
    const expected = [
      'EasegressBadChange',
      'EasegressRouteFailing',
      'EasegressUpstreamFailing',
      'EasegressBreakerOpen',
      'EasegressFunctionFailing',
      'EasegressFunctionAsyncFailing',
      'EasegressMqttRefusing',
      'EasegressRegistryStale',
      'EasegressMeshCallsFailing',
    ];
    await expect.poll(active, { timeout: 100_000, interval: 500 }).toEqual(expect.arrayContaining(expected));
    expect((await rules()).filter(({ health }) => health !== 'ok')).toEqual([]);
    const known = await prometheus.api<string[]>('label/__name__/values');
    const named = (await rules()).flatMap(({ query }) => query.match(/easegress_\w+/g) ?? []);
    expect(named.filter((name) => !known.includes(name) && !absentAtRest.has(name))).toEqual([]);
  });

  it('stores the trace of a request as an exemplar of its route and its upstream', async () => {
    for (const family of ['route', 'upstream']) {
      const query = `easegress_${family}_request_duration_seconds_bucket`;
      expect(JSON.stringify(await prometheus.api('query_exemplars', { query }))).toContain(`{"trace_id":"${traceId}"}`);
    }
  });

  it("reads a hostile label unchanged, and Easegress's metric names", async () => {
    const [web] = await prometheus.query('httpserver_total_requests{httpServerName="web",backend="ok"}');
    expect(web?.metric['instanceName']).toBe(hostile);
    expect(await prometheus.query('httpserver_p99{httpServerName="web"} > 0')).toHaveLength(1);
  });

  it('gets the same series in both formats, and no family twice', async () => {
    const { metrics } = world.proxy();
    const [plain, open] = [await metrics.render('prometheus'), await metrics.render('openmetrics')];
    // Node only has a series of active requests while one is in progress.
    const names = (page: string): string[] => [...new Set(page.match(/^(?!nodejs_active_requests)\w+/gm))];
    expect(names(open)).toEqual(names(plain));
    const families: string[] = open.match(/(?<=^# TYPE )\S+/gm) ?? [];
    expect(families.filter((family, index) => families.indexOf(family) !== index)).toEqual([]);
    const lint = spawnSync(prometheusProgram('promtool'), ['check', 'metrics'], { input: plain, encoding: 'utf8' });
    // Easegress's metric names do not follow the conventions.
    expect((lint.stdout + lint.stderr).split('\n').filter((line) => !/^(httpserver_|proxy_|$)/.test(line))).toEqual([]);
  });
});
