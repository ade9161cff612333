import { expect, it } from 'vitest';
import { createCompiler } from '#test/support/extensions.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';

const kafka = { kind: 'Kafka', backend: ['kafka:9092'], topic: { default: 'orders' } };
const proxy = { kind: 'Proxy', pools: [{ servers: [{ url: 'http://shop' }] }] };
const filters: Record<string, object> = {
  kafka,
  audit: { ...kafka, sync: false },
  proxy,
  call: proxy,
  mock: { kind: 'Mock', rules: [{ match: {}, code: 202 }] },
  builder: { kind: 'ResponseBuilder', template: 'statusCode: 202' },
  merger: { kind: 'JSONMerger', parts: [{ namespace: 'user' }] },
  fallback: { kind: 'Fallback', mockCode: 202 },
  cors: { kind: 'CORSAdaptor' },
  files: { kind: 'FileServer', root: '/srv/site' },
};
type Node = string | { filter?: string; parallel?: object; jumpIf?: object; namespace?: string };
const call = { filter: 'call', namespace: 'user' };
const onFailure = (filter: string, result: string, target: string) => ({ filter, jumpIf: { [result]: target } });

function compiledFilter(kind: string, spec: Record<string, unknown>) {
  const compiler = createCompiler({ portMode: 'files' });
  compiler.update([{ type: 'upsert', object: rawObject(kind, 'a', spec) }]);
  const [filter] = [...compiler.units().values()].flatMap(({ unit }) =>
    unit.kind === 'pipeline' ? unit.content.filters.filter(({ name }) => name === 'kafka') : [],
  );
  return filter;
}

/** The value of `sync` that proxies get for the filter `kafka`. They wait unless it is false. */
function compiledSync(kind: string, spec: Record<string, unknown>): unknown {
  const filter = compiledFilter(kind, spec);
  return filter === undefined ? 'refused' : filter.spec['sync'];
}

function pipelineOf(nodes: readonly Node[], own: object = {}): Record<string, unknown> {
  const flow = nodes.map((node) => (typeof node === 'string' ? { filter: node } : node));
  const used = Object.entries({ ...filters, ...own }).filter(([name]) => JSON.stringify(flow).includes(`"${name}"`));
  return { flow, filters: used.map(([name, fields]) => ({ name, ...fields })) };
}

it.each<[string, Node[]]>([
  ['a Mock confirms', ['kafka', 'mock']],
  ['the response is built first', ['builder', 'kafka']],
  ['a Mock jumps to it', [onFailure('mock', 'mocked', 'kafka'), 'kafka']],
  ['a second Kafka gets a copy', ['kafka', 'audit', 'mock']],
  ['it stands in for a server', [onFailure('proxy', 'serverError', 'kafka'), 'END', 'kafka', 'fallback']],
  ['a server stands in for it', [onFailure('kafka', 'sendErr', 'proxy'), 'builder', 'END', 'proxy']],
  ['the confirmation quotes an earlier lookup', [call, 'kafka', 'merger']],
  ['another server is only notified', ['kafka', call, 'mock']],
  ['it runs in a branch', [{ parallel: { branches: [[{ filter: 'kafka', namespace: 'queue' }], [call]] } }, 'mock']],
])('waits for Kafka if %s', (_, nodes) => {
  expect(compiledSync('Pipeline', pipelineOf(nodes))).toBeUndefined();
});

it.each<[string, Node[]]>([
  ['a Proxy follows', ['kafka', 'proxy']],
  ['a Proxy has responded', ['proxy', 'kafka']],
  ['the response of a Proxy is rebuilt', ['proxy', 'kafka', 'builder']],
  ['a Mock answers some requests before the Proxy', ['kafka', 'mock', 'proxy']],
  ['a Mock is the error page of the Proxy', ['kafka', onFailure('proxy', 'serverError', 'mock'), 'END', 'mock']],
  ['later calls are merged', ['kafka', call, 'merger']],
  ['earlier calls were merged', [call, 'merger', 'kafka']],
  ['files are served', ['kafka', 'files']],
  ['the pipeline makes no response', ['kafka']],
  ['the pipeline only answers preflights', ['kafka', 'cors']],
  ['an earlier Mock ends the requests that it answers', ['mock', 'kafka']],
])('does not wait for Kafka if %s', (_, nodes) => {
  expect(compiledSync('Pipeline', pipelineOf(nodes))).toBe(false);
});

it('tells proxies whether the user has chosen not to wait, because MQTT messages wait otherwise', () => {
  const written = pipelineOf(['kafka'], { kafka: { ...kafka, sync: false } });
  const marks = [pipelineOf(['kafka']), written].map((spec) => compiledFilter('Pipeline', spec)?.isCopy);
  expect(marks).toEqual([true, undefined]);
});

it('does not wait after a route has been served', () => {
  expect(compiledSync('GlobalFilter', { afterPipeline: pipelineOf(['kafka', 'builder']) })).toBe(false);
});

it.each([
  [true, 'proxy'],
  [false, 'mock'],
])('keeps `sync: %s` before a %s', (sync, next) => {
  expect(compiledSync('Pipeline', pipelineOf(['kafka', next], { kafka: { ...kafka, sync } }))).toBe(sync);
});
