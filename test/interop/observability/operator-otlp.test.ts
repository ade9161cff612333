// The traces and metrics of the bundled operator on a real API server, in the OpenTelemetry Collector's receiver.

import { execFileSync } from 'node:child_process';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { clientFor, installCrds, type OwnApiServer, startApiServer } from '#test/support/kubernetes/api-server.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';
import { startOtlpReceiver } from './collectors.ts';

interface Batch {
  resourceSpans?: { scopeSpans: { spans: { name: string; traceId: string }[] }[] }[];
}

let server: OwnApiServer;

beforeAll(async () => {
  execFileSync(join(import.meta.dirname, '../../../hack/cluster/build.sh'));
  server = await startApiServer();
  await installCrds(server.access.kubeconfig);
});
afterEach(() => vi.unstubAllEnvs());
afterAll(() => server[Symbol.asyncDispose]());

it.each(['http/protobuf', 'grpc'])('sends a change as one trace, and its metrics, by %s', async (protocol) => {
  await using receiver = await startOtlpReceiver();
  await using dir = await mkdtempDisposable(join(tmpdir(), 'easegress-otlp-'));
  const { kubeconfig } = server.access;
  using client = await clientFor(kubeconfig);
  const [port, https] = [await reservePort(), await reservePort()];
  const ports = JSON.stringify([
    { name: 'http', port },
    { name: 'https', port: https, https: true },
  ]);
  const objects = [
    '--kubernetes',
    '--namespace=default',
    `--kubeconfig=${kubeconfig}`,
    `--ingress-ports=${port},${https}`,
    `--fleet-ports=${ports}`,
  ];
  await using fleet = new Fleet({ dir: dir.path, threads: 1, core: null, objects });
  vi.stubEnv(
    'OTEL_EXPORTER_OTLP_ENDPOINT',
    `http://127.0.0.1:${protocol === 'grpc' ? receiver.grpcPort : receiver.httpPort}`,
  );
  vi.stubEnv('OTEL_EXPORTER_OTLP_PROTOCOL', protocol);
  for (const signal of ['TRACES', 'METRICS']) vi.stubEnv(`OTEL_${signal}_EXPORTER`, 'otlp');
  const operator = await fleet.startOperator();
  vi.unstubAllEnvs();
  await fleet.startProxy(1);

  const [apiVersion, name] = ['easegress.megaease.com/v1alpha1', `web-${port}`];
  const spec = { port, rules: [{ paths: [{ backendPool: { servers: [{ url: 'http://127.0.0.1:1' }] } }] }] };
  const body = { apiVersion, kind: 'HTTPServer', metadata: { name }, spec };
  await client.request({ method: 'POST', path: `/apis/${apiVersion}/namespaces/default/httpservers`, body });
  const spans = () =>
    receiver.batches
      .flatMap((line) => (JSON.parse(line) as Batch).resourceSpans ?? [])
      .flatMap(({ scopeSpans }) => scopeSpans.flatMap((scope) => scope.spans));
  const root = () => spans().find((span) => span.name === 'change' && JSON.stringify(span).includes(name));
  await until('the trace has ended', () => root() !== undefined, 60);
  const trace = spans().filter(({ traceId }) => traceId === root()?.traceId);
  expect(trace.map((span) => span.name)).toEqual(
    expect.arrayContaining(['compile', 'push', 'acknowledge', 'write status']),
  );
  expect(JSON.stringify(trace)).not.toContain('not acknowledged');

  expect(await fleet.stop(operator)).toBe(0);
  const metrics = () => receiver.batches.filter((line) => line.includes('resourceMetrics')).join();
  await expect.poll(metrics).toContain('easegress_operator_status_writes_total');
  expect(metrics()).toContain('"easegress-operator"');
  expect(metrics()).not.toContain(kubeconfig);
});
