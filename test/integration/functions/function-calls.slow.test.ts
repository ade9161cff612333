// Tests container functions behind two proxies, one of which has two data threads. The test stands in for Kubernetes by
// listing its own servers as Pods. Some cases come from public bug reports about other function gateways, which their
// titles name.

import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { startProxy } from '#proxy/main.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import { watchedLog } from '#test/support/logged-errors.ts';
import type { Proxy } from '#proxy/runtime/start-proxy.ts';
import { readProxySettings } from '#proxy/settings.ts';
import type { Compiler } from '#operator/compile/compile.ts';
import { functionsOfFiles } from '#operator/features/functions/compile/options.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { Scaling } from '#operator/features/functions/controller/scaling.ts';
import { FleetSharing } from '#operator/fleet/replicas/fleet-sharing.ts';
import { Sessions } from '#operator/fleet/publish/sessions/sessions.ts';
import { functionLabel, readyLabel, revisionName } from '#operator/features/functions/resources/revision.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { localSource } from '#operator/commands/run/local-source.ts';
import { ask, get, KeptConnection, post, type Answer } from '#test/support/clients/answers.ts';
import { createCompiler } from '#test/support/extensions.ts';
import { reportMeasurement } from '#test/support/full-run.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { portStep, reservePort } from '#test/support/ports.ts';

const container = { runtime: 'container', image: 'app' };
const run = new AsyncDisposableStack();
const logged: string[] = [];
const log = watchedLog((_level, { reason }, message) => void logged.push(`${message}: ${String(reason)}`));
const sessions = new Sessions({ log, build: 'test', onAcks() {} });
const proxies: Proxy[] = [];
/** Called with the function whose revisions need a different number of replicas. */
let rescale = (_name: string): void => {};
const scaling = new Scaling({ clock: systemClock, expected: () => 2, changed: (name) => rescale(name) });
let compiler: Compiler;
let port: number;

beforeAll(async () => {
  port = await reservePort(2);
  compiler = createCompiler({
    portMode: 'files',
    ingress: { ...ingressOfFiles, http: port, https: await reservePort(2) },
    functions: { ...functionsOfFiles, runtimes: ['container'] },
  });
  sessions.publish(compiler.update([]));
  run.use(new FleetSharing(sessions, systemClock)).listens('functions', (report) => scaling.onReport(report));
  for (const [index, threads] of [2, 0].entries()) {
    const flags = `--threads=${threads} --port-offset=${index * portStep} --admin=127.0.0.1:0 --debug-port=0 --access-log=off`;
    const source = () => localSource(sessions, `proxy-${index}`, log);
    proxies.push(run.use(await startProxy(readProxySettings(flags.split(' '), {}), { log, source })));
  }
}, 60_000);

afterAll(() => run.disposeAsync());

const soon = (check: () => unknown) => vi.waitFor(check, { interval: 10, timeout: 20_000 });
const times = <T>(count: number, make: () => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, make));
const statuses = (answers: readonly Answer[]): number[] =>
  answers.map(({ status }) => status).toSorted((a, b) => a - b);
const all = (count: number, status: number): number[] => Array.from({ length: count }, () => status);
const call = (name: string, ...fields: string[]): Promise<Answer> =>
  ask(port, get(`/fn/default/${name}`, 'a.test', ...fields));

async function apply(...objects: RawObject[]): Promise<void> {
  sessions.publish(compiler.update(objects.map((object) => ({ type: 'upsert', object }))));
  await soon(() => expect(sessions.rows().filter(({ version, wanted }) => version === wanted)).toHaveLength(2));
}

/** Deploys a function with ready revisions that have a Service but no Pod. */
function deploy(name: string, spec: object = {}, revisions = 1): Promise<void> {
  const labels = { [functionLabel]: name, [readyLabel]: 'true' };
  const parts = Array.from({ length: revisions }, (_, index) => [
    rawObject(
      'ControllerRevision',
      revisionName(name, index + 1),
      { revision: index + 1, data: container },
      { labels },
    ),
    rawObject('Service', revisionName(name, index + 1), {
      selector: { app: name },
      ports: [{ name: 'http', port: 80 }],
    }),
  ]);
  return apply(rawObject('FunctionSpec', name, { ...container, ...spec }), ...parts.flat());
}

function pod(revision: string, at: number, state: 'ready' | 'terminating' | 'gone' = 'ready'): RawObject {
  const conditions = { ready: state === 'ready', serving: true, terminating: state !== 'ready' };
  const endpoints = state === 'gone' ? [] : [{ addresses: ['127.0.0.1'], conditions }];
  const slice = { addressType: 'IPv4', endpoints, ports: [{ name: 'http', port: at }] };
  return rawObject('EndpointSlice', `${revision}-${at}`, slice, { labels: { 'kubernetes.io/service-name': revision } });
}

async function listen(handle: RequestListener, at = 0): Promise<number> {
  const server: Server = createServer(handle);
  server.on('upgrade', (_, socket) => {
    socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n');
    socket.on('error', () => {}).pipe(socket);
  });
  await once(server.listen(at, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

/** A Pod that takes `ms` per request, and records its peak number of concurrent requests. */
async function slowPod(ms: number) {
  const seen = { active: 0, peak: 0 };
  const at = await listen((_, response) => {
    seen.peak = Math.max(seen.peak, ++seen.active);
    setTimeout(() => {
      seen.active--;
      response.end();
    }, ms);
  });
  return { at, seen };
}

async function metrics(): Promise<string> {
  return (await fetch(`http://127.0.0.1:${proxies[0]?.admin.port}/metrics`)).text();
}

const waiting = (name: string, count: number) =>
  soon(async () => expect(await metrics()).toContain(`waiting_requests{revision="default/${name}-00001"} ${count}\n`));

it('limits the requests that wait for a Pod that never becomes ready, and explains their failures', async () => {
  await deploy('never', { coldStart: { queue: 10, timeout: '2s' } });
  const began = performance.now();
  const answers = await times(20, async () => ({ ...(await call('never')), ms: performance.now() - began }));
  expect(statuses(answers)).toEqual([...all(10, 503), ...all(10, 504)]);
  for (const { status, headers, ms } of answers) {
    if (status === 503) expect(headers.get('retry-after')).toEqual(['1']);
    else expect(ms).toBeGreaterThan(1950);
    reportMeasurement(`time to ${status} in ms`, ms, status === 503 ? 300 : 2300);
  }
  const page = await metrics();
  expect(page).toContain('easegress_function_requests_total{function="default/never",code_class="5xx"} 20\n');
  expect(page).toContain('easegress_function_failures_total{function="default/never",reason="queue_full"} 10\n');
  expect(page).toContain('easegress_function_failures_total{function="default/never",reason="no_instance"} 10\n');
  expect(logged).toContainEqual(
    expect.stringContaining('function is unavailable: no instance of never-00001 was ready'),
  );
  expect(await proxies[0]?.runtime.states.collect()).toContainEqual(
    expect.objectContaining({ object: 'FunctionSpec default/never', state: 'unavailable', degraded: true }),
  );
});

it('scales from zero for a burst, and gives each Pod one request at a time', async () => {
  const pods = await times(3, () => slowPod(1000));
  await deploy('single', { concurrency: 1, scale: { max: 3 } });
  const policy = {
    min: 0,
    max: 3,
    metric: 'concurrency',
    target: 1,
    concurrency: 1,
    windowMs: 60_000,
    idleMs: 60_000,
  } as const;
  const plan = [{ labels: { namespace: 'default', function: 'single', revision: 'single-00001' }, policy, start: 0 }];
  let askedAt = Number.POSITIVE_INFINITY;
  scaling.plan('single', plan);
  rescale = () => {
    askedAt = Math.min(askedAt, performance.now());
    const replicas = scaling.plan('single', plan).get('single-00001');
    void apply(...pods.slice(0, replicas).map(({ at }) => pod('single-00001', at)));
  };
  const began = performance.now();
  expect(statuses(await times(6, () => call('single')))).toEqual(all(6, 200));
  const ms = performance.now() - began;
  scaling.plan('single', []);
  expect(pods.map(({ seen }) => seen.peak)).toEqual([1, 1, 1]);
  expect(ms).toBeGreaterThan(1990);
  reportMeasurement('time to ask for Pods in ms', askedAt - began, 100);
  reportMeasurement('time for all calls in ms', ms, 3000);
});

it('splits traffic by percent, and routes a tag by host and by header', async () => {
  const traffic = [
    { revision: 'split-00001', percent: 10, tag: 'v1' },
    { revision: 'split-00002', percent: 0 },
    { latest: true, percent: 90 },
  ];
  await deploy('split', { route: { hosts: ['hello.test'], path: '/' }, traffic }, 3);
  for (const number of [1, 2, 3]) {
    await apply(pod(revisionName('split', number), await listen((_, response) => response.end(String(number)))));
  }
  await using client = new KeptConnection(port);
  let bodies = '';
  for (let sent = 0; sent < 1500; sent++) bodies += (await client.ask(get('/', 'hello.test'))).body;
  expect(bodies).toMatch(/^[13]{1500}$/);
  expect(Math.abs(bodies.replaceAll('3', '').length / 15 - 10)).toBeLessThan(4);
  for (const request of [get('/', 'v1-hello.test'), get('/', 'hello.test', 'Knative-Serving-Tag: v1')]) {
    expect(new Set((await times(10, () => ask(port, request))).map(({ body }) => body))).toEqual(new Set(['1']));
  }
});

it('runs asynchronous calls from zero Pods (openfaas/faas-idler#26), and cancels a call through another proxy', async () => {
  const [ran, results] = [[] as string[], [] as unknown[]];
  const receiver = `http://127.0.0.1:${await listen(
    (request, response) =>
      void text(request).then((body) => {
        results.push([request.headers['x-call-id'], request.headers['x-function-status'], body]);
        response.end();
      }),
  )}`;
  await deploy('later', { async: { enabled: true, waitDuration: '20ms', callbackUrls: [receiver] } });
  const send = async (body: string): Promise<string | undefined> => {
    const { status, headers } = await ask(port, post('/fn/default/later', body, `X-Callback-Url: ${receiver}/done`));
    expect(status).toBe(202);
    return headers.get('x-call-id')?.[0];
  };
  const [kept, dropped] = [await send('kept'), await send('dropped')];
  await waiting('later', 2);
  const cancel = `DELETE /fn/default/later HTTP/1.1\r\nHost: a.test\r\nX-Call-Id: ${dropped}\r\n\r\n`;
  expect((await ask(port + portStep, cancel)).status).toBe(202);
  await soon(async () => expect(await metrics()).toContain('{function="default/later",event="cancelled"} 1\n'));
  const at = await listen(
    (request, response) =>
      void text(request).then((body) => response.writeHead(ran.push(body) < 3 ? 500 : 200).end('done')),
  );
  await apply(pod('later-00001', at));
  await soon(() => expect(results).toEqual([[kept, '200', 'done']]));
  expect(ran).toEqual(['kept', 'kept', 'kept']);
});

it('keeps a tunnel beyond the timeout, and counts it towards the concurrency until it closes', async () => {
  await deploy('tunnel', { concurrency: 1, timeout: '1s' });
  await apply(pod('tunnel-00001', (await slowPod(0)).at));
  await using client = new KeptConnection(port);
  const upgrade = get('/fn/default/tunnel', 'a.test', 'Connection: Upgrade', 'Upgrade: echo');
  expect((await client.ask(upgrade)).status).toBe(101);
  const next = call('tunnel');
  await waiting('tunnel', 1);
  await sleep(1100);
  await client.raw.send('still open').untilReceived('still open');
  await client[Symbol.asyncDispose]();
  expect((await next).status).toBe(200);
});

it('keeps long uploads for a Pod that is listed before it listens (openfaas/faas#1290)', async () => {
  const at = await reservePort();
  await deploy('early');
  await apply(pod('early-00001', at));
  const answers = times(5, () => ask(port, post('/fn/default/early', 'x'.repeat(200_000))));
  await sleep(300);
  await listen((request, response) => void text(request).then(({ length }) => response.end(String(length))), at);
  expect((await answers).map(({ body }) => Number(body))).toEqual(all(5, 200_000));
});

it('waits for a new Pod instead of calling a terminating Pod (fission/fission#1463)', async () => {
  await deploy('renewed');
  await apply(pod('renewed-00001', await listen((request) => request.socket.destroy()), 'terminating'));
  const answers = times(50, () => ask(port, post('/fn/default/renewed', 'order')));
  await waiting('renewed', 50);
  await apply(pod('renewed-00001', (await slowPod(0)).at));
  expect(statuses(await answers)).toEqual(all(50, 200));
  expect(await metrics()).toContain('easegress_function_cold_starts_total{function="default/renewed"} 50\n');
});

it('keeps serving a long queue while Pods come and go (knative/serving#14200)', async () => {
  const pods = await times(4, () => slowPod(5));
  await deploy('churn', { concurrency: 2 });
  const clients = times(40, async () => {
    await using client = new KeptConnection(port);
    const answers = [];
    for (let sent = 0; sent < 15; sent++) answers.push(await client.ask(post('/fn/default/churn', 'order')));
    return answers;
  });
  for (let round = 0; round < 24; round++) {
    await apply(...pods.map(({ at }, index) => pod('churn-00001', at, (index + round) % 4 < 2 ? 'ready' : 'gone')));
    await sleep(30);
  }
  expect(statuses((await clients).flat())).toEqual(all(600, 200));
  expect(Math.max(...pods.map(({ seen }) => seen.peak))).toBe(2);
});
