// The access log against the OTLP receiver of the OpenTelemetry Collector.

import { afterAll, expect, it, vi } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { manifest, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { startOtlpReceiver } from './collectors.ts';

const receiver = await startOtlpReceiver();
afterAll(() => receiver[Symbol.asyncDispose]());

const traceId = 'fbf92f3577b34da6a3ce929d0e0e4736';
const agent = '"<b>\\ é';

it.each(['grpc', 'http/protobuf', 'http/json'])('exports records over %s', { timeout: 60_000 }, async (protocol) => {
  const port = await reservePort();
  const tracing = {
    serviceName: 'shop',
    exporter: { otlp: { protocol: 'http', endpoint: `127.0.0.1:${receiver.httpPort}`, insecure: true } },
  };
  await using world = await startWorld({
    manifests: { 'web.yaml': manifest(server('web', port, [route('/', 'missing')], { tracing })) },
    flags: {
      'access-log-otlp': `http://127.0.0.1:${protocol === 'grpc' ? receiver.grpcPort : receiver.httpPort}`,
      'access-log-otlp-protocol': protocol,
    },
  });
  const headers = [
    `traceparent: 00-${traceId}-f0f067aa0ba902b7-01`,
    `User-Agent: ${Buffer.from(agent).toString('latin1')}`,
  ];
  await world.ask(port, get(`/${protocol}`, 'a.test', ...headers));
  const body = `GET /${protocol} 503`;
  const batch = await vi.waitUntil(() => receiver.batches.find((line) => line.includes(body)), 30_000);
  const attributes = expect.arrayContaining([
    { key: 'user_agent.original', value: { stringValue: agent } },
    { key: 'http.response.status_code', value: { intValue: '503' } },
    { key: 'error.type', value: { stringValue: 'RouteUnavailable' } },
  ]);
  const record = { traceId, flags: 1, severityText: 'ERROR', body: { stringValue: body }, attributes };
  expect(JSON.parse(batch)).toMatchObject({ resourceLogs: [{ scopeLogs: [{ logRecords: [record] }] }] });
  expect(await world.logged(`/${protocol}`)).toMatchObject({ trace_id: traceId });
});
