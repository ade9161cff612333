// Tests every exporter protocol against the program that defines it. The gateway runs with data threads here.

import { afterAll, expect, it, vi } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { serveLocally, spansIn } from '#test/support/servers/spans.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { startJaeger, startOtlpReceiver, startZipkin } from './collectors.ts';

const running = new AsyncDisposableStack();
afterAll(() => running.disposeAsync());
const origin = running.use(await serveLocally((_, response) => response.writeHead(503).end()));
const world = running.use(
  await startWorld({ manifests: { 'api.yaml': manifest(proxying('api', origin.port)) }, threads: 1 }),
);
const port = await reservePort();

/** Includes the first build of a collector. */
const timeout = 600_000;
const pollOptions = { timeout: 30_000, interval: 100 };
const parentId = 'f0f067aa0ba902b7';
const agent = '"<b>\\ é';
let traces = 0;

/** Sends one request that fails at its server, and returns the ID of its trace. */
async function traced(tracing: object): Promise<string> {
  const all = { serviceName: 'shop', attributes: { team: 'a' }, batchLimits: { batchTimeout: 20 }, ...tracing };
  await world.write('web.yaml', manifest(server('web', port, [route('/api', 'api')], { tracing: all })));
  const traceId = `fbf92f3577b34da6a3ce929d0e0e47${10 + traces++}`;
  const bytes = Buffer.from(agent).toString('latin1');
  await world.ask(port, get('/api/a', 'a.test', `traceparent: 00-${traceId}-${parentId}-01`, `User-Agent: ${bytes}`));
  return traceId;
}

async function jsonAt<T>(at: number, page: string): Promise<T> {
  const response = await fetch(`http://127.0.0.1:${at}${page}`);
  if (!response.ok) throw new Error(`${page}: ${response.status} ${await response.text()}`);
  return (await response.json()) as T;
}

it('exports over OTLP with gRPC, protobuf and JSON, with and without gzip', { timeout }, async () => {
  await using receiver = await startOtlpReceiver();
  for (const protocol of ['grpc', 'http', 'http/json']) {
    for (const compression of ['none', 'gzip']) {
      const endpoint = `127.0.0.1:${protocol === 'grpc' ? receiver.grpcPort : receiver.httpPort}`;
      const traceId = await traced({ exporter: { otlp: { protocol, endpoint, insecure: true, compression } } });
      const batch = await vi.waitUntil(() => receiver.batches.find((line) => line.includes(traceId)), pollOptions);
      expect(spansIn(batch).filter(({ kind }) => kind !== 1)).toMatchObject([
        {
          traceId,
          parentSpanId: parentId,
          name: 'GET /api*',
          kind: 2,
          status: { code: 2 },
          attributes: { 'service.name': 'shop', team: 'a', 'user_agent.original': agent },
        },
        { traceId, name: 'GET proxy#main', kind: 3, attributes: { 'http.response.status_code': 503 } },
      ]);
    }
  }
  expect(await world.metrics()).toContain('easegress_spans_dropped_total 0');
});

it("exports to Zipkin, including with Easegress's older fields", { timeout }, async () => {
  await using zipkin = await startZipkin();
  const url = `http://127.0.0.1:${zipkin.port}`;
  for (const tracing of [
    { exporter: { zipkin: { endpoint: url } } },
    { zipkin: { serverURL: `${url}/api/v2/spans` } },
  ]) {
    const page = `/api/v2/trace/${await traced(tracing)}`;
    const spans = await vi.waitFor(() => jsonAt<{ kind?: string }[]>(zipkin.port, page), pollOptions);
    expect(spans.find(({ kind }) => kind === 'SERVER')).toMatchObject({
      parentId,
      name: 'get /api*',
      localEndpoint: { serviceName: 'shop' },
      tags: { team: 'a', error: '503', 'user_agent.original': agent },
    });
    expect(spans.find(({ kind }) => kind === 'CLIENT')).toMatchObject({
      remoteEndpoint: { serviceName: '127.0.0.1', ipv4: '127.0.0.1', port: origin.port },
      tags: { 'server.port': String(origin.port) },
    });
  }
});

interface JaegerTrace {
  readonly spans: { operationName: string; startTime: number; tags: { key: string; value: unknown }[] }[];
  readonly processes: object;
}

it("exports to Jaeger's collector and agent", { timeout }, async () => {
  await using jaeger = await startJaeger();
  for (const [mode, at] of [
    ['collector', jaeger.collectorPort],
    ['agent', jaeger.agentPort],
  ] as const) {
    const page = `/api/traces/${await traced({ exporter: { jaeger: { mode, endpoint: `127.0.0.1:${at}` } } })}`;
    const { spans, processes } = await vi.waitFor(async () => {
      const [trace] = (await jsonAt<{ data: [JaegerTrace] }>(jaeger.queryPort, page)).data;
      const names = trace.spans.map(({ operationName }) => operationName);
      expect(names).toEqual(expect.arrayContaining(['GET /api*', 'GET proxy#main']));
      return trace;
    }, pollOptions);
    const root = spans.find(({ operationName }) => operationName === 'GET /api*');
    expect(processes).toMatchObject({ p1: { serviceName: 'shop' } });
    expect(root).toMatchObject({ references: [{ spanID: parentId }] });
    expect(Math.abs((root?.startTime ?? 0) / 1000 - Date.now())).toBeLessThan(120_000);
    expect(Object.fromEntries(root?.tags.map(({ key, value }) => [key, value]) ?? [])).toMatchObject({
      error: true,
      'span.kind': 'server',
      'http.response.status_code': 503,
      'user_agent.original': agent,
    });
  }
});
