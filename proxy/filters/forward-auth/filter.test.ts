import { describe, expect, it } from 'vitest';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerLimits, tooManyFieldsMessage } from '#proxy/protocols/http/limits.ts';
import { reject, rejection } from '#proxy/pipeline/answers.ts';
import type { Context } from '#proxy/pipeline/context.ts';
import type { UpstreamRequest } from '#proxy/upstream/upstream.ts';
import { variablesSlot } from '#proxy/toolkit/variables/variables.ts';
import {
  buildPipeline,
  nodesOf,
  pipelineText,
  testContext,
  TestDeps,
  testRequest,
} from '#test/support/harness/pipeline-deps.ts';
import { forwardAuth } from './filter.ts';

type Texts = Record<string, string>;

const listOf = (headers: Texts): HeaderList => HeaderList.of(...Object.entries(headers));

/** The server responds with `status`, or never if that is 0. An error makes the call fail. */
function setUp(fields: object, status: number | ProxyError = 200, headers: Texts = {}) {
  const deps = new TestDeps(forwardAuth);
  const asked: UpstreamRequest[] = [];
  const cancelled: ProxyError[] = [];
  deps.upstreams.set('server', {
    name: 'server',
    title: 'server',
    send(request, callbacks) {
      asked.push(request);
      if (status instanceof ProxyError) callbacks.error(status);
      else if (status !== 0)
        callbacks.head({ status, reason: '', headers: listOf(headers) }, new BufferBody(Buffer.from('page')));
      return { endpoint: '', cancel: (cause) => void cancelled.push(cause) };
    },
  });
  const spec = forwardAuth.schema.spec.parse({ url: 'http://auth.test/verify', ...fields });
  const filters = [{ name: 'it', kind: 'ForwardAuth', spec, upstreams: { url: 'server' } }];
  const pipeline = buildPipeline(pipelineText({ filters }), deps);
  const run = (ctx: Context): Context => {
    pipeline.run(ctx, () => {});
    return ctx;
  };
  const send = (sent: Texts = {}, target = '/'): Context =>
    run(testContext(testRequest(target, { headers: listOf(sent) })));
  return { deps, asked, cancelled, run, send };
}

describe('ForwardAuth', () => {
  it('says how to trust a server whose certificate it refuses', () => {
    const tls = { code: 'DEPTH_ZERO_SELF_SIGNED_CERT', isAfterHandshake: false };
    const { failure } = setUp({}, new ProxyError('TlsFailed', { problem: tls.code, tls })).send();
    expect(failure?.message).toMatch(/not trusted; .*rootCertBase64.*insecureSkipVerify/);
  });

  it.each([
    [204, 'it()', undefined, undefined],
    [302, 'it(denied)', 302, 4],
    [429, 'it(denied)', 429, 4],
    [500, 'it(failed)', 503, undefined],
  ])('turns %i into %s', (status, node, answered, length) => {
    const ctx = setUp({}, status).send();
    expect([nodesOf(ctx), ctx.answer?.status, ctx.answer?.body?.length]).toEqual([[node], answered, length]);
  });

  it.each([
    'http://$host/',
    'http://a$http_x/',
    'http://a:$arg_port/',
    '$scheme://a/',
    'http://a$uri_x',
    'http://u:p@a/',
  ])('refuses the URL %s', (url) => expect(forwardAuth.schema.spec.safeParse({ url }).success).toBe(false));

  it.each(['http', 'grpc'])('does not advise a field of the Proxy filter for too many headers by %s', (protocol) => {
    const error = new ProxyError('UpstreamProtocol', tooManyFieldsMessage(answerLimits));
    const ctx = setUp({ url: 'http://auth.test', protocol }, error).send();
    expect(ctx.failure?.message).toMatch(/failed: more than 1000 header fields$/);
  });

  it('replaces forged headers that describe the request, and omits conditional headers', () => {
    const { send, asked } = setUp({});
    send({ X_Forwarded_Uri: 'forged', 'X-Forwarded-Uri': 'forged', 'If-None-Match': 'forged' }, '/a');
    expect(asked[0]?.headers.get('x-forwarded-uri')).toBe('/a');
    expect(asked[0]?.headers.values).not.toContain('forged');
  });

  it('sends the normalised path, and shares no verdict between spellings', () => {
    const { send, asked } = setUp({ cache: { key: '$uri', durations: { '200': '1m' } } });
    for (const target of ['/a%20b', '/a%20b', '/admin/../a%20b']) send({ 'X-Normalized-Path': 'forged' }, target);
    expect(asked.map(({ headers }) => headers.getAll('x-normalized-path'))).toEqual([['/a%20b'], ['/a%20b']]);
  });

  it('keeps a client within the path of the URL', () => {
    const { send, asked } = setUp({ url: 'http://auth.test/verify$request_uri' });
    expect(send({}, '/%2e%2e/health').answer?.status).toBe(400);
    send({}, '/a?b=/../');
    expect(asked.map(({ target }) => target)).toEqual(['/verify/a?b=/../']);
  });

  function rewritten(sentTarget: string, target: string, sentAuthority = 'shop.test'): Context {
    const ctx = testContext(testRequest(target));
    Object.assign(ctx.shared, { sentTarget, sentAuthority });
    return ctx;
  }

  it.each([
    [{}, 'shop.test', '/app/a?b'],
    [{ afterRewrites: true }, 'a.test', '/a?b'],
  ])('uses the right URL behind a rewrite with %j, and returns to %s%s', (fields, host, target) => {
    const { run, asked } = setUp({ ...fields, signIn: '/in?rd=$escaped_request_uri' }, 401);
    const { answer } = run(rewritten('/app/a?b', '/a?b'));
    expect(answer?.headers.get('location')).toBe(`http://${host}/in?rd=${encodeURIComponent(target)}`);
    const names = ['x-forwarded-host', 'x-forwarded-uri', 'x-original-uri', 'x-original-url'];
    expect(names.map((name) => asked[0]?.headers.get(name))).toEqual([host, target, target, `http://${host}${target}`]);
  });

  it.each([
    ['/app/open/../admin?a', '/app/admin?a', '/admin?a', '/app/admin?a'],
    ['/app/open/%2e%2e/admin/a%2Fb', '/app/admin/a%2Fb', '/admin/a%2Fb', '/app/admin/a%2Fb'],
    ['/app/open/..;/admin', '/app/admin', '/admin', '/app/admin'],
    ['/app/a//b%2Fc', null, '/a//b%2Fc', '/app/a//b%2Fc'],
    ['/app//a', null, '/a', '/app/a'],
    ['/app/a/../b%5Cc', null, '/a/../b%5Cc', '/app/a/../b%5Cc'],
    ['/open/../admin', null, '/admin', '/admin'],
  ])(
    'describes %s, which the router has settled as %s and is now %s, as %s',
    (sent, settledTarget, target, described) => {
      const { run, asked } = setUp({});
      const ctx = rewritten(sent, target);
      ctx.shared.settledTarget = settledTarget;
      run(ctx);
      expect(asked[0]?.headers.get('x-forwarded-uri')).toBe(described);
    },
  );

  it('sets variables for later filters behind a rewrite, and shares no verdict between hosts', () => {
    const { run, asked } = setUp({ variables: { user: 'ada' }, cache: { key: 'all', durations: { any: '1m' } } });
    const [ctx] = ['one.test', 'one.test', 'two.test'].map((host) => run(rewritten('/app/a', '/a', host)));
    expect([ctx?.get(variablesSlot)?.get('user'), asked.length]).toEqual(['ada', 2]);
  });

  it('sets variables before it redirects', () => {
    const variables = { to: '$upstream_http_location', state: '$upstream_cookie_state' };
    const { send } = setUp({ variables, signIn: '$to?$state' }, 401, {
      Location: '/in',
      'Set-Cookie': 'state=1; Path=/',
    });
    expect(send().answer?.headers.get('location')).toBe('http://a.test/in?1');
  });

  it('discards the refusal of an earlier alternative', () => {
    const ctx = testContext();
    reject(ctx, rejection({ name: 'basic' }, 401, 'no password'));
    setUp({}).run(ctx);
    expect([ctx.answer, ctx.failure]).toEqual([null, null]);
  });

  it('reuses a verdict when only cookies change that are not the session', () => {
    const { send, asked } = setUp({ cache: { key: '$cookie_session', durations: { any: '1m' } } });
    for (const cookie of ['session=a; seen=1', 'session=a; seen=2', 'session=b']) send({ Cookie: cookie });
    expect(asked).toHaveLength(2);
  });

  it('keeps Forwarded in agreement with the forwarding headers that it sets', () => {
    const { send, asked } = setUp({ headers: { 'X-Forwarded-Proto': 'https' } });
    send({ 'X-Forwarded-Proto': 'http', Forwarded: 'for=192.0.2.1;proto=http;host=b.test' });
    expect(asked[0]?.headers.get('forwarded')).toBe('for=192.0.2.1;proto=https;host=a.test');
  });

  it('ends a loop', () => {
    const { send, run, asked } = setUp({}, 0);
    send({ 'Easegress-Auth-Depth': '-1000' });
    const statuses = [0, 1, 2].map((round) => run(testContext(asked[round])).answer?.status);
    expect(statuses).toEqual([undefined, undefined, 503]);
  });

  it('cancels its call when the client leaves', () => {
    const { send, cancelled } = setUp({}, 0);
    send().abort(new ProxyError('Internal', 'gone'));
    expect(cancelled).toHaveLength(1);
  });

  it.each<[string, number, { status?: number; reply?: Texts; key?: string; second?: Texts; ms?: number }]>([
    ['the same key', 1, { ms: 59_000 }],
    ['a refusal', 1, { status: 401 }],
    ['an expired verdict', 2, { ms: 60_000 }],
    ['another key', 2, { second: { Key: 'b' } }],
    ['an empty key', 2, { key: '' }],
    ['other credentials', 2, { second: { Authorization: 'b' } }],
    ['a password for the proxy', 2, { second: { 'Proxy-Authorization': 'b' } }],
    ['another API key', 2, { second: { 'X-Api-Key': 'b' } }],
    ['cookies that the key does not name', 2, { second: { Cookie: 'session=b' } }],
    ['a client certificate', 2, { second: { 'ssl-client-subject-dn': 'CN=b' } }],
    ['another header that is no credential', 1, { second: { Accept: 'b' } }],
    ['a failure', 2, { status: 500 }],
    ['a cookie', 2, { reply: { 'Set-Cookie': 'a=1' } }],
    ['no-store', 2, { reply: { 'Cache-Control': 'no-store' } }],
    ['a short max-age', 2, { reply: { 'Cache-Control': 'max-age=1' }, ms: 1000 }],
    ['another variant', 2, { reply: { Vary: 'Origin' }, second: { Origin: 'b' } }],
  ])('with a cache and %s, two requests make %i calls', (_, calls, { status, reply, key = 'a', second, ms = 0 }) => {
    const cache = { key: '$http_key', durations: { any: '1m' } };
    const { send, asked, deps } = setUp({ cache, signIn: '/in' }, status, reply);
    const first = send({ Key: key });
    deps.clock.advance(ms);
    expect(nodesOf(send({ Key: key, ...second }))).toEqual(nodesOf(first));
    expect(asked).toHaveLength(calls);
  });
});
