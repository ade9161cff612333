import { expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { policyOf } from '#proxy/telemetry/tracing/policy.ts';
import { spansOf } from '#proxy/telemetry/tracing/spans.ts';
import { TracedRequest } from '#proxy/telemetry/tracing/traced-request.ts';
import { formatJson } from '#test/support/gateway/log-lines.ts';
import { testPeer } from '#test/support/harness/pipeline-deps.ts';
import { answer, RequestWorld } from '#test/support/gateway/request-world.ts';
import { ScriptedExchange } from '#test/support/harness/scripted-exchange.ts';
import { PushBody } from '#test/support/harness/upstream-call.ts';

function send(world: RequestWorld, type = 'application/grpc'): void {
  const headers = HeaderList.of(['content-type', type]);
  const head = { method: 'POST', target: '/shop.Stock/Get', authority: 'a.test', scheme: 'http', headers } as const;
  const exchange = new ScriptedExchange({ head, body: null, peer: testPeer, startedAt: 0 });
  world.handler(Object.assign(exchange, { version: '2' }));
}

/** The statuses in the JSON line and in the span of the request. */
function statusesIn({ record }: RequestWorld): unknown[] {
  const trace = new TracedRequest(policyOf({}, { tracesAll: true, instance: 'p' }), null, new HeaderList());
  const line = JSON.parse(formatJson(record)) as Record<string, unknown>;
  return [line['easegress.grpc_status'], spansOf(trace, record)[0].attributes['rpc.grpc.status_code']];
}

it.each([
  ['application/grpc', '0', 0],
  ['application/grpc+proto', '13', 13],
  ['application/grpc', 'broken', undefined],
  ['text/plain', '13', undefined],
])('records the status for %s with the trailer %s as %s', (type, text, code) => {
  const body = new PushBody();
  const world = new RequestWorld({ scripts: { main: answer(200, '', body) } });
  send(world, type);
  body.end(HeaderList.of(['grpc-status', text]));
  expect(statusesIn(world)).toEqual([code, code]);
});

it('records the status of a response without a body, such as a refusal by the gateway', () => {
  const world = new RequestWorld({ scripts: { main: answer(200) }, paths: [{ pathPrefix: '/other' }] });
  send(world);
  expect(statusesIn(world)).toEqual([12, 12]);
});
