// Attached filters run again after a snippet's rewrite, so that they judge the new path. What they count or send must
// still happen only once.

import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { plainLiteral } from '#proxy/toolkit/credentials/signature/signer-schema.ts';
import { Signer } from '#proxy/toolkit/credentials/signature/signer.ts';
import { get } from '#test/support/clients/answers.ts';
import { attaching } from '#test/support/fixtures/attached.ts';
import { consumer } from '#test/support/fixtures/consumers.ts';
import { object, pipeline } from '#test/support/fixtures/manifests.ts';
import { nginxIngress, seenBy, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { testRequest } from '#test/support/harness/pipeline-deps.ts';
import { startStepServer } from '#test/support/servers/step-server.ts';

const bank = await startStepServer();
const pools = [{ servers: [{ url: bank.url }] }];
const proxy = { name: 'bank', kind: 'Proxy', pools };
const tell = {
  name: 'tell',
  kind: 'RequestAdaptor',
  template: 'header: {set: {X-Paid: "{{ .responses.paid.Body }}"}}',
};
const posting = (path: string, more = {}) => ({
  filter: 'bank',
  namespace: 'paid',
  request: { method: 'POST', path, ...more },
});
const limiter = (prefix: string) => ({
  name: 'limit',
  kind: 'RateLimiter',
  rateLimitHeaders: 'always',
  policies: [{ name: 'p', limitForPeriod: 2, limitRefreshPeriod: '24h', timeoutDuration: '0s' }],
  urls: [{ url: { prefix }, policyRef: 'p' }],
});
const login = (keyFrom: object[]) => ({ name: 'key', kind: 'ConsumerAuth', keyFrom, rateLimitHeaders: 'always' });
const pass = { name: 'pass', kind: 'ResponseBuilder', sourceNamespace: 'paid' };
const build = { name: 'build', kind: 'RequestBuilder', template: 'method: POST\nurl: /text/7\nbody: a' };

const attached: Record<string, [filters: Record<string, unknown>[], flow?: object[]]> = {
  rate: [[limiter('/')]],
  'new-rate': [[limiter('/new')]],
  header: [[login([{ header: 'X-Key' }])]],
  query: [[login([{ query: 'key' }])]],
  step: [
    [proxy, tell],
    [posting('/text/7'), { filter: 'tell' }],
  ],
  loop: [
    [proxy, tell],
    [{ ...posting('/text/7'), each: { in: 'until 2' } }, { filter: 'tell' }],
  ],
  branch: [
    [proxy, tell],
    [{ parallel: { branches: [[posting('/text/7')]] } }, { filter: 'tell' }],
  ],
  builder: [
    [build, proxy, tell],
    [{ filter: 'build', namespace: 'paid' }, { filter: 'bank', namespace: 'paid' }, { filter: 'tell' }],
  ],
  asking: [[proxy], [posting('/check', { body: '{{ .req.URL.Path }}' })]],
  slow: [[proxy], [posting('/hold/pay')]],
  download: [
    [proxy, pass],
    [posting('/hold/download'), { filter: 'pass' }],
  ],
  admin: [[login([{ header: 'X-Admin-Key' }])]],
  unread: [[proxy], [posting('/bytes/5000000')]],
  mirror: [[{ name: 'mirror', kind: 'Mirror', pools }]],
  signed: [[{ name: 'signed', kind: 'Validator', signature: { accessKeys: { id: 'secret' } } }]],
  prefix: [[{ name: 'prefix', kind: 'RequestAdaptor', path: { addPrefix: '/api' } }]],
};
const snippet = { 'configuration-snippet': 'rewrite ^(.*)/old(.*) $1/new$2 last;' };
const gateway = await startNginxWorld(
  [
    ...Object.entries(attached).flatMap(([name, [filters, flow]]) => [
      pipeline(name, filters, { flow }),
      nginxIngress(name, snippet, attaching(`Pipeline/${name}`)),
    ]),
    nginxIngress('closed', { 'allowlist-source-range': '10.0.0.0/8' }, { host: 'slow', paths: { '/new/shut': 'app' } }),
    nginxIngress('inner', {}, { ...attaching('Pipeline/admin'), host: 'header', paths: { '/new/admin': 'app' } }),
    nginxIngress('same', {}, { ...attaching('Pipeline/query'), host: 'query', paths: { '/new/same': 'app' } }),
    consumer('free'),
    object('Plan', 'small', { quota: { requestsPerMonth: 2 } }),
    consumer('header', { plan: 'small' }),
    consumer('query', { plan: 'small' }),
  ],
  { 'nginx-snippets': 'true' },
);
afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  bank[Symbol.dispose]();
});
beforeEach(() => void (bank.calls.length = 0));

it.each([
  ['rate', '/old'],
  ['new-rate', '/old'],
  ['header', '/old'],
  ['query', '/old?key=key-of-query'],
])('counts a request once, and announces what is left: %s', async (host, target) => {
  const answers = [];
  for (let n = 0; n < 3; n++) answers.push(await gateway.ask(host, target, 'X-Key: key-of-header'));
  expect(answers.map(({ status, headers }) => [status, headers.get('ratelimit')?.join().match(/r=\d+/g)])).toEqual([
    [200, ['r=1']],
    [200, ['r=0']],
    [429, ['r=0']],
  ]);
});

it.each([
  ['step', '7', 1],
  ['loop', '[7,7]', 2],
  ['branch', '7', 1],
  ['builder', '7', 1],
])('does not repeat an unsafe call, and keeps its response: %s', async (host, paid, calls) => {
  const { url, headers } = seenBy(await gateway.ask(host, '/old/old'));
  expect([url, headers['x-paid'], bank.calls.length]).toEqual(['/new/new', paid, calls]);
});

it('does not repeat an unsafe call whose large response nobody reads', async () => {
  expect([await gateway.outcome('unread', '/old'), bank.calls.length]).toEqual(['app /new', 1]);
});

it('streams a chunked response of any size to the client, although the request might be routed again', async () => {
  const asked = httpRequest({
    host: '127.0.0.1',
    port: gateway.http,
    headers: { host: 'download' },
    agent: false,
  }).end();
  const { response } = await bank.call('POST /hold/download');
  response.write('[');
  const [answer] = await once(asked, 'response');
  await once(answer, 'readable');
  response.end('1'.repeat(5_000_000));
  expect(await text(answer)).toHaveLength(5_000_001);
});

it("asks for the credentials of the new route, although the former route has identified the request's consumer", async () => {
  expect(await gateway.outcome('header', '/old/admin', 'X-Key: key-of-free')).toBe('401');
  expect(await gateway.outcome('header', '/old/admin', 'X-Key: key-of-free', 'X-Admin-Key: key-of-free')).toBe(
    'app /new/admin',
  );
  expect(await gateway.outcome('query', '/old/same?key=key-of-free')).toBe('app /new/same');
});

it('sends a call that differs for the new path, because its server may refuse that path', async () => {
  expect(await gateway.outcome('asking', '/old')).toBe('app /new');
  expect(bank.calls.map(({ body }) => body)).toEqual(['"/old"', '"/new"']);
});

it.each(['/old/open', '/old/shut'])('finishes a begun workflow whose client has left: %s', async (target) => {
  const client = connect(gateway.http, '127.0.0.1');
  client.write(get(target, 'slow'));
  const { response } = await bank.call('POST /hold/pay');
  await once(client.resetAndDestroy(), 'close');
  // The gateway has seen the reset once it has served a later request.
  await gateway.ask('prefix', '/');
  response.end();
  expect(await gateway.world.logged(target)).toMatchObject({ 'http.response.status_code': 499 });
  expect(bank.calls).toHaveLength(1);
});

it('mirrors a request once', async () => {
  await gateway.ask('mirror', '/old');
  await gateway.ask('mirror', '/last');
  await Promise.all([bank.call('GET /old'), bank.call('GET /last')]);
  expect(bank.calls).toHaveLength(2);
});

it('accepts a signature of the path that the client has sent, and no other', async () => {
  const key = { accessKeyId: 'id', accessKeySecret: 'secret', literal: plainLiteral };
  const request = testRequest('/old', { authority: 'signed', headers: new HeaderList() });
  const signer = new Signer({ ...key, scopes: [], excludeBody: false, ignoredHeaders: [], plainPath: false });
  signer.sign(request, Buffer.alloc(0), new Date());
  const fields = request.headers.names.map((name, at) => `${name}: ${request.headers.values[at]}`);
  expect(await gateway.outcome('signed', '/old', ...fields)).toBe('app /new');
  expect(await gateway.outcome('signed', '/old/a', ...fields)).toBe('401');
});

it('edits the path once', async () => {
  expect(await gateway.outcome('prefix', '/old')).toBe('app /api/new');
});
