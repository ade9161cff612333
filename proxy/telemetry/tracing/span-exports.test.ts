import { expect, it } from 'vitest';
import { largestBatchLimits, usualBatchLimits } from '#proxy/common/contract/units/tracing.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { CompiledPath } from '#proxy/router/rule.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { serveLocally } from '#test/support/servers/spans.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { policyOf } from './policy.ts';
import { maxWaitingSpans, SpanExports } from './span-exports.ts';
import { spansOf } from './spans.ts';
import { TracedRequest } from './traced-request.ts';

const proxy = { tracesAll: true, instance: 'p' };
const spansFor = (path: CompiledPath | null) =>
  spansOf(new TracedRequest(policyOf({}, proxy), path, HeaderList.of()), requestTo('shop', { traces: [] }));

it('leaves room for other collectors while the collectors of one tenant accept nothing', async () => {
  // Nothing leaves the process: the queues are closed before their first export, and may not connect.
  const outbound = new Outbound({ ...allowAll, allows: () => false });
  const exports = new SpanExports({ outbound, log: { warn() {}, info() {} } as unknown as Log, counted() {} });
  const batchLimits = { ...usualBatchLimits, maxQueueSize: largestBatchLimits.maxQueueSize, maxExportBatchSize: 1 };
  const spans = spansFor(null);
  const fill = (name: string): number => {
    const collector = { protocol: 'zipkin', url: `http://127.0.0.1/${name}`, headers: {}, gzip: false } as const;
    const { destinations } = policyOf({ collectors: [collector], batchLimits }, proxy);
    let taken = 0;
    while (destinations.every((one) => exports.add(one, spans, name))) taken++;
    return taken;
  };
  const stalled = ['a', 'b', 'c', 'd', 'e', 'f'].map(fill);
  const other = fill('other');
  await exports.close(0);
  expect(other).toBeGreaterThanOrEqual(usualBatchLimits.maxExportBatchSize);
  expect(stalled.reduce((all, one) => all + one, other)).toBeLessThanOrEqual(maxWaitingSpans);
});

it('leaves room for other owners while one owner sends more than the collector of the proxy accepts', async () => {
  const outbound = new Outbound(allowAll);
  using server = await serveLocally(() => {});
  const exports = new SpanExports({ outbound, log: { warn() {}, info() {} } as unknown as Log, counted() {} });
  const collector = { protocol: 'zipkin', url: `http://127.0.0.1:${server.port}`, headers: {}, gzip: false } as const;
  const { destinations } = policyOf({}, { ...proxy, collectors: [collector] });
  const spans = spansFor(null);
  const fill = (owner: string): number => {
    let taken = 0;
    while (destinations.every((one) => exports.add(one, spans, owner))) taken++;
    return taken;
  };
  const taken = ['noisy', 'quiet'].map(fill);
  await exports.close(0);
  expect(taken).toEqual([1024 + 3072, 512]);
});

it('truncates the names that an object gives to spans, because all objects share the batches of the proxy', () => {
  const long = `/${'x'.repeat(4000)}`;
  const [span] = spansFor({ exact: long, tracing: { spanName: long } } as CompiledPath);
  expect(JSON.stringify(span).length).toBeLessThan(2048);
});
