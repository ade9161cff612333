// What the rest of the gateway makes of the names and refusals of the filter Operations.

import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { buffer, text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, it } from 'vitest';
import { readEndpoints } from '#operator/admin/traffic/read-stats.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { serveLocally, startSpanSink } from '#test/support/servers/spans.ts';

const origin = await serveLocally((request, response) => {
  void buffer(request).then(({ length }) =>
    response.setHeader('Cache-Control', 'max-age=60').end(`${String(request.headers['x-operation'])} ${length}`),
  );
});
const [sink, port] = [await startSpanSink(), await reservePort()];
const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${origin.port}` }] }] };
const filters = (...names: string[]) => [
  { name: 'cache', kind: 'Cache' },
  { name: 'fields', kind: 'Operations', protocol: 'graphql', ...(names.length > 0 && { allow: [{ names }] }) },
  { name: 'header', kind: 'RequestAdaptor', template: 'header: { set: { X-Operation: "is {{ .operation }}" } }' },
  proxy,
];
const limit = {
  name: 'limit',
  kind: 'RateLimiter',
  policies: [{ name: 'a', limitRefreshPeriod: '1s' }],
  urls: [{ url: { prefix: '/' }, operations: ['query.orders'], policyRef: 'a' }],
};
const counted = (name: string, more = {}) => {
  const policies = [{ name: 'a', limitForPeriod: 1000, limitRefreshPeriod: '1s' }];
  const urls = [
    { url: { exact: `/${name}/uploads` }, policyRef: 'a' },
    { url: { regex: `^/${name}(/uploads|/logged)?$` }, operations: ['query.orders'], policyRef: 'a' },
  ];
  const readers = ['mcp', 'graphql'].map((protocol) => ({ name: protocol, kind: 'Operations', protocol }));
  return pipeline(name, [...readers, { ...limit, policies, urls, ...more }, proxy]);
};
const tracing = {
  exporter: { otlp: { protocol: 'http/json', endpoint: `127.0.0.1:${sink.port}`, insecure: true } },
  batchLimits: { batchTimeout: 10 },
};
const routes = ['guarded', 'named', 'edited', 'unnamed', 'counted', 'tried'].map((name) => route(`/${name}`, name));
const edited = (name: string) => manifest(pipeline('edited', filters(name)));
const world = await startWorld({
  threads: 0,
  manifests: {
    'web.yaml': manifest(
      server('web', port, routes, { tracing, clientMaxBodySize: -1 }),
      pipeline('guarded', filters('query.orders')),
      pipeline('named', filters()),
      pipeline('unnamed', [limit, proxy]),
      counted('counted'),
      counted('tried', { mode: 'log' }),
    ),
    'edited.yaml': edited('query.orders'),
  },
});
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  for (const one of [origin, sink]) one[Symbol.dispose]();
});

/** Without `Content-Length`. */
function open(path: string, headers = {}) {
  const request = httpRequest({
    host: '127.0.0.1',
    port,
    path,
    method: 'POST',
    agent: false,
    headers: { 'Content-Type': 'application/json', ...headers },
  });
  request.flushHeaders();
  const responded = once(request, 'response');
  const finish = async (query: string, padding = '') => {
    request.end(JSON.stringify({ query, padding }));
    return text((await responded)[0]);
  };
  return { request, finish };
}

it('names a request in templates, the log, the span and the endpoints, and counts a refusal with 200 as one', async () => {
  expect(await open('/guarded/passed').finish('{ orders }')).toBe('is query.orders 35');
  expect(await open('/guarded/refused').finish('{ salaries }')).toContain('is unknown or not allowed');
  expect(await world.logged('/guarded/refused')).toMatchObject({
    'easegress.operation_id': 'query.salaries',
    'http.response.status_code': 200,
    'error.type': 'FilterRejected',
  });
  await expect.poll(() => JSON.stringify(sink.spans)).toMatch(/easegress.operation_id.{1,30}query.salaries/);
  const { rows } = await readEndpoints(world.control.askFleet, { sort: 'requests' });
  expect(rows.map(({ part, totals }) => `${part}: ${totals.errors}`).toSorted()).toEqual([
    '0 query.orders: 0',
    '0 query.salaries: 1',
  ]);
  const metrics = (await world.metrics()).join('\n');
  expect(metrics).toMatch(/FilterRejected.*\} 1$/m);
  expect(metrics).toMatch(/easegress_filter_events_total.*event="refused".*\} 1$/m);
  expect(metrics).not.toContain('query.');
});

it('passes a body beyond its limit whole without `allow`, and refuses it with `allow`', async () => {
  const padding = 'x'.repeat(5_000_000);
  expect(await open('/named').finish('{ orders }', padding)).toBe('is 5000035');
  expect(await open('/guarded').finish('{ orders }', padding)).toContain('larger than 4 MiB');
});

it('ends a request by the rules with which it began, and serves nothing from the cache that new rules refuse', async () => {
  const byGet = async () => (await world.get(port, '/edited?query=%7Borders%7D')).body;
  expect(await byGet()).toBe('is query.orders 0');
  const begun = open('/edited', { Expect: '100-continue' });
  await once(begun.request, 'continue');
  await world.write('edited.yaml', edited('query.other'));
  expect(await begun.finish('{ orders }')).toBe('is query.orders 35');
  expect(await byGet()).toContain('is unknown or not allowed');
});

async function post(path: string, body: string | Buffer<ArrayBuffer>, headers = {}): Promise<string> {
  const init = { method: 'POST', body, headers: { 'Content-Type': 'application/json', ...headers } };
  const response = await fetch(`http://127.0.0.1:${port}${path}`, init);
  return `${response.status} ${await response.text()}`;
}

const hashOnly = '{"extensions":{"persistedQuery":{"version":1,"sha256Hash":"ab"}}}';

it.each([
  ['a hash', hashOnly, {}, /^200 .*PersistedQueryNotSupported/],
  ['a compressed body', gzipSync('{"query":"{orders}"}'), { 'Content-Encoding': 'gzip' }, /^415 .*compressed/],
  ['a form', 'query={orders}', { 'Content-Type': 'application/x-www-form-urlencoded' }, /^415 .*application\/json/],
  ['a repeated name', '{"query":"{other}","query":"{orders}"}', {}, /^400 .*a name twice/],
])('refuses %s without `allow` only where it would evade a limit for operations', async (_, body, headers, refusal) => {
  expect(await post('/counted', body, headers)).toMatch(refusal);
  for (const path of ['/counted/uploads', '/counted/other', '/tried'])
    expect(await post(path, body, headers)).toBe(`200 undefined ${body.length}`);
});

it('lets a preflight and a batch that the last filter has read pass a limit for operations', async () => {
  expect(await post('/counted', '[{"query":"{orders}"}]')).toBe('200 undefined 22');
  const preflight = await fetch(`http://127.0.0.1:${port}/counted?documentId=1`, { method: 'OPTIONS' });
  expect(await preflight.text()).toBe('undefined 0');
});

it('logs that a limit has refused an unreadable request, or would refuse it', async () => {
  const logOf = async (path: string) => JSON.stringify(await world.logged(path));
  await Promise.all([post('/counted/logged', hashOnly), post('/tried/logged', hashOnly)]);
  expect(await logOf('/counted/logged')).toContain(
    'PersistedQueryNotSupported: a rate limit must count its operations',
  );
  expect(await logOf('/tried/logged')).toContain('limit would refuse: PersistedQueryNotSupported');
});

it('warns about a limit for operations on a route that names none', () => {
  expect(world.status('HTTPServer web').diagnostics.map(({ message }) => message)).toEqual([
    expect.stringContaining('put an Operations filter before it'),
  ]);
});
