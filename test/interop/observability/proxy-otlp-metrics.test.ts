// The request metrics of the bundled gateway, in the OpenTelemetry Collector's receiver.

import { afterEach, expect, it, vi } from 'vitest';
import { ask, get } from '#test/support/clients/answers.ts';
import { manifest, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { GatewayProcess } from '#test/support/gateway/gateway-process.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { startOtlpReceiver } from './collectors.ts';

interface Point {
  readonly count: string;
  readonly attributes: readonly { readonly key: string; readonly value: object }[];
}

afterEach(() => vi.unstubAllEnvs());

it.each(['http/protobuf', 'http/json', 'grpc'])('sends the durations of requests by %s', async (protocol) => {
  await using receiver = await startOtlpReceiver();
  await using origin = await startEchoUpstream('origin');
  const port = await reservePort();
  vi.stubEnv('OTEL_METRICS_EXPORTER', 'otlp');
  vi.stubEnv('OTEL_METRIC_EXPORT_INTERVAL', '200');
  vi.stubEnv('OTEL_EXPORTER_OTLP_PROTOCOL', protocol);
  vi.stubEnv(
    'OTEL_EXPORTER_OTLP_ENDPOINT',
    `http://127.0.0.1:${protocol === 'grpc' ? receiver.grpcPort : receiver.httpPort}`,
  );
  const web = manifest(
    server('web', port, [route('/shop', 'shop'), route('/down', 'down')]),
    proxying('shop', origin.port),
    pipeline('down', [{ name: 'down', kind: 'Mock', rules: [{ match: {}, code: 503 }] }]),
  );
  await using _gateway = await GatewayProcess.start({ 'web.yaml': web });
  await vi.waitFor(() => ask(port, get('/shop')), 10_000);
  for (const path of ['/shop', '/down']) await ask(port, get(path));

  const lastValues = () => {
    const [metric] = JSON.parse(receiver.batches.at(-1) ?? 'null')?.resourceMetrics[0].scopeMetrics[0].metrics ?? [];
    const points = (metric?.histogram.dataPoints ?? []).map(({ count, attributes }: Point) => ({
      count,
      ...Object.fromEntries(attributes.map(({ key, value }) => [key, Object.values(value)[0]])),
    }));
    return { name: metric?.name, unit: metric?.unit, points };
  };
  const common = { 'http.request.method': 'GET', 'url.scheme': 'http', 'easegress.route.name': 'web' };
  await expect.poll(lastValues).toMatchObject({
    name: 'http.server.request.duration',
    unit: 's',
    points: expect.arrayContaining([
      expect.objectContaining({ ...common, count: '2', 'http.response.status_code': '200' }),
      expect.objectContaining({ ...common, count: '1', 'http.response.status_code': '503', 'error.type': '503' }),
    ]),
  });
});
