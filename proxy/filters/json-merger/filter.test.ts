import { once } from 'node:events';
import { createServer } from 'node:http';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, it } from 'vitest';
import { manifest, pipeline, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';

const bodies: Record<string, string> = {
  '/user': '{"id":12345678901234567890,"price":1.10,"home":{"city":"Ulm","zip":1},"__proto__":1}',
  '/slow': '{"id":1,"home":{"street":"A"}}',
  '/list': '{"data":[{"a":1,"b":2}]}',
  '/broken': '{"a":',
  '/deep': '['.repeat(5000) + ']'.repeat(5000),
};
const origin = createServer(({ url = '' }, response) => {
  response.setHeader('Vary', url === '/user' ? 'Accept-Encoding, Accept-Language' : 'X-Tenant, accept-language');
  if (url === '/stalls') response.write('{');
  else if (url === '/accepted') response.writeHead(202, { 'Content-Length': 0 }).end();
  else if (url === '/chunked') response.writeHead(201).end();
  else if (url === '/private') response.setHeader('CDN-Cache-Control', 'private').end('{}');
  else if (url === '/zipped') response.setHeader('Content-Encoding', 'gzip').end(gzipSync('\uFEFF[2]'));
  else if (url === '/huge') response.setHeader('Content-Encoding', 'gzip').end(gzipSync(' '.repeat(5 << 20)));
  else if (/^\/\d+$/.test(url)) response.writeHead(Number(url.slice(1))).end('{}');
  else if (url !== '/silent')
    setTimeout(() => response.end(bodies[url] ?? JSON.stringify(url)), url === '/slow' ? 30 : 0);
});
const [port, originPort] = [await reservePort(), await reservePort()];
await once(origin.listen(originPort, '127.0.0.1'), 'listening');

/** Each part is named after the path that its branch calls. A number is the status of an error. */
const cases: [parts: Record<string, object>, answer: string | number, missing?: string][] = [
  [
    { slow: {}, user: {} },
    '{"id":12345678901234567890,"home":{"street":"A","city":"Ulm","zip":1},"price":1.10,"__proto__":1}',
  ],
  [
    { user: { key: 'u', pick: ['home.city', 'id.rawJSON'], rename: { 'home.city': 'town' } }, 204: {} },
    '{"u":{"home":{"town":"Ulm"}}}',
  ],
  [{ list: { unwrap: 'data', pick: ['a'] }, zipped: {} }, '[{"a":1},2]'],
  [{ 500: { optional: true }, broken: { optional: true }, zipped: { key: 'z' } }, '{"z":[2]}', '500, broken'],
  [{ accepted: { key: 'a' }, chunked: {}, zipped: { key: 'z' } }, '{"z":[2]}'],
  [{ user: {}, 500: {} }, 502],
  [{ user: {}, 404: {} }, 404],
  [{ user: {}, zipped: {} }, 502],
  [{ 500: { optional: true } }, 502],
  [{ silent: {} }, 504],
  [{ stalls: {} }, 504],
];
const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${originPort}` }] }] };
const guard = { name: 'guard', kind: 'Mock', rules: [{ match: {}, code: 403 }] };
const call = (namespace: string, path = `/${namespace}`) => ({ filter: 'proxy', namespace, path });

function merging(
  name: string,
  parts: Record<string, object>,
  branches: object[][] = Object.keys(parts).map((one) => [call(one)]),
) {
  const timeoutFor = (part: string) => (part in parts ? '50ms' : '0s');
  const join = {
    name: 'join',
    kind: 'JSONMerger',
    timeout: timeoutFor('stalls'),
    parts: Object.entries(parts).map(([namespace, fields]) => Object.assign({ namespace }, fields)),
  };
  return pipeline(name, [proxy, guard, join], {
    flow: [{ parallel: { branches, timeout: timeoutFor('silent') } }, { filter: 'join' }],
  });
}

const names = [...cases.keys(), 'paths', 'guarded', 'caching', 'broken', 'deep', 'huge'].map((name) => `p${name}`);
const world = await startWorld({
  via: 'in-process',
  graceMs: 0,
  manifests: {
    'web.yaml': manifest(
      server(
        'web',
        port,
        names.map((backend) => ({ pathRegexp: `^/${backend}/x(?P<id>.*)$`, backend })),
      ),
      ...cases.map(([parts], index) => merging(`p${index}`, parts)),
      merging('ppaths', { a: { key: 'a' }, b: { key: 'b' } }, [
        [call('a', '/users/$1')],
        [call('b', `/orders?user=\${id}`)],
      ]),
      ...['broken', 'deep', 'huge'].map((part) => merging(`p${part}`, { [part]: {} })),
      merging('pcaching', { private: {} }),
      merging('pguarded', { user: {} }, [[call('user')], [{ filter: 'guard', namespace: 'check' }]]),
    ),
  },
});
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  origin.close().closeAllConnections();
});

it.each([...cases.entries()])('merges case %d: %j', async (index, [, answer, missing]) => {
  const { status, body, headers } = await world.get(port, `/p${index}/x`);
  expect([status === 200 ? body : status, headers.get('x-partial-response')?.[0]]).toEqual([answer, missing]);
  expect(headers.has('cache-control')).toBe(missing !== undefined || status !== 200);
});

it.each([
  ['broken', 'no valid JSON'],
  ['deep', 'nested more than 1000 levels deep'],
  ['huge', 'larger than 4 MiB when decompressed'],
])('says why it cannot use the part %s', async (part, reason) => {
  const { status, body } = await world.get(port, `/p${part}/x`);
  expect([status, body]).toEqual([502, expect.stringContaining(reason)]);
});

it("escapes text from the client's URL in the path of a branch", async () => {
  expect(JSON.parse((await world.get(port, '/ppaths/x7%26a%3F?q=1')).body)).toEqual({
    a: '/users/7%26a%3F?q=1',
    b: '/orders?user=7%26a%3F',
  });
  expect((await world.get(port, '/ppaths/x..')).status).toBe(502);
});

it('forbids caching if a part forbids it only for CDNs', async () => {
  const { headers } = await world.get(port, '/pcaching/x');
  expect(headers.get('cache-control')).toEqual(['no-store']);
});

it('does not go on after the failure of a branch that is not among its parts', async () => {
  expect(world.findings('HTTPServer web')).toEqual([]);
  expect((await world.get(port, '/pguarded/x')).status).toBe(503);
});

it('tells caches which request headers its parts depend on', async () => {
  expect((await world.get(port, '/p0/x')).headers.get('vary')).toEqual(['x-tenant, accept-language']);
});
