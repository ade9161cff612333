import { once } from 'node:events';
import { createServer, request as send, type IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Answer, get } from '#test/support/clients/answers.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { nginxIngress, type NginxWorld, seenBy, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { reservePort } from '#test/support/ports.ts';
import { snippetCases } from '#test/support/fixtures/snippet-cases.ts';

const shared = `if ($http_user_agent ~* bot) { return 403; } location ~ /secret { deny all; }
  location /b/taken { return 200 taken; } location /b/diverted { proxy_pass http://app; } add_header T-A 1;`;
const guardedPath = { 'allowlist-source-range': '10.0.0.0/8' };

/** Admits requests with `Key: good`. */
const authServer = createServer(({ headers }, response) => {
  response
    .writeHead(headers['key'] === 'good' ? 200 : 401, {
      User: 'ann',
      'T-Gone': '1',
      Location: 'http://inner/a',
      'Set-Cookie': 'a=1; Path=/; SameSite=Lax',
    })
    .end();
});

let gateway: NginxWorld;

beforeAll(async () => {
  const cases = Object.entries(snippetCases).map(([name, { server = '', location = '', path = '/' }]) =>
    nginxIngress(name, { 'server-snippet': server, 'configuration-snippet': location }, { paths: { [path]: 'app' } }),
  );
  const port = await reservePort();
  await once(authServer.listen(port, '127.0.0.1'), 'listening');
  const others = [
    nginxIngress('page', { 'configuration-snippet': 'gzip on; sub_filter_types *; sub_filter /mark /$http_text;' }),
    nginxIngress('port', { 'configuration-snippet': 'if ($server_port != 443) { return 403; }' }),
    nginxIngress(
      'cookies',
      {
        'configuration-snippet': `proxy_hide_header T-Gone; add_header T-Gone own; proxy_cookie_path / /app/;
        proxy_cookie_flags ~ secure samesite=strict; proxy_redirect http://inner/ /app/;`,
      },
      { paths: { '/': 'login' } },
    ),
    ...service('login', port),
    nginxIngress('auth', {
      'auth-url': `http://127.0.0.1:${port}/`,
      'auth-snippet': 'proxy_set_header Key $http_token; if ($request_uri = /health) { return 200; }',
      'configuration-snippet': 'auth_request_set $user $upstream_http_user; proxy_set_header T-User $user;',
      'server-snippet': 'location /assets/ { auth_request off; proxy_pass http://other; }',
    }),
    nginxIngress('a', { 'server-snippet': shared }, { host: 'shared', paths: { '/a': 'app' } }),
    nginxIngress('b', {}, { host: 'shared', paths: { '/b': 'other' } }),
    nginxIngress('open', { 'configuration-snippet': 'rewrite ^/old(.*) $1 last;' }),
    nginxIngress('admin', guardedPath, { host: 'open', paths: { '/admin': 'app' } }),
    nginxIngress(
      'registry',
      {
        'configuration-snippet': `if ($uri ~ ^/v2/(.*)) { set $hop $1; } rewrite ^/v2/(.*) /repo/$1 last;
          rewrite ^/x/(.*) /done/$1 last; rewrite ^/x(.*) /$1 last;
          proxy_set_header T-From $request_uri; proxy_set_header T-Hop $hop; add_header T-Once 1;`,
        'custom-http-errors': '404',
        'default-backend': 'errors',
      },
      { paths: { '/': 'app', '/repo': 'other' } },
    ),
    nginxIngress(
      'prefixed',
      { 'server-snippet': 'if ($uri ~ ^/app) { return 403; } rewrite ^/lost /gone last; rewrite ^(.*) /app$1;' },
      { paths: { '/app': 'other' } },
    ),
    nginxIngress(
      'door',
      { 'configuration-snippet': 'rewrite ^/door(.*) $1 last;' },
      { host: 'auth', paths: { '/door': 'app' } },
    ),
    nginxIngress(
      'attached',
      { 'configuration-snippet': 'rewrite ^/old(.*) $1 last;' },
      { annotations: { 'easegress.ingress.kubernetes.io/filters': 'Filter/no-admin' } },
    ),
    {
      apiVersion: 'easegress.megaease.com/v1alpha1',
      kind: 'Filter',
      metadata: { name: 'no-admin' },
      spec: {
        kind: 'Rewriter',
        steps: [{ when: [{ value: '$uri', equals: '/admin' }], do: [{ respond: { status: 403 } }] }],
      },
    },
    nginxIngress(
      'cached',
      { 'configuration-snippet': 'rewrite ^/old(.*) $1 last;' },
      { annotations: { 'easegress.ingress.kubernetes.io/filters': 'Filter/cache' } },
    ),
    nginxIngress('cached-admin', guardedPath, { host: 'cached', paths: { '/admin': 'app' } }),
    {
      apiVersion: 'easegress.megaease.com/v1alpha1',
      kind: 'Filter',
      metadata: { name: 'cache' },
      spec: { kind: 'Cache', memoryCache: { expiration: '1m' } },
    },
    ...Object.entries({
      unpack: { kind: 'RequestAdaptor', decompress: 'gzip' },
      drop: { kind: 'Rewriter', steps: [{ when: [{ value: '$uri', equals: '/old/a' }], do: [{ dropBody: true }] }] },
    }).flatMap(([name, spec]) => [
      { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'Filter', metadata: { name }, spec },
      nginxIngress(
        name,
        { 'configuration-snippet': 'rewrite ^/old(.*) $1 last;' },
        { annotations: { 'easegress.ingress.kubernetes.io/filters': `Filter/${name}` } },
      ),
    ]),
    nginxIngress('scheme', { 'configuration-snippet': 'set $pass_access_scheme https;' }),
    nginxIngress('unknown', { 'configuration-snippet': 'secure_link $arg_key;' }),
    nginxIngress('break', {
      ...guardedPath,
      'configuration-snippet': 'allow all; break;',
      'server-snippet': 'break; location /public { proxy_pass http://other; }',
    }),
    nginxIngress('switch', { 'configuration-snippet': 'if ($arg_w) { set $proxy_upstream_name default-other-80; }' }),
    nginxIngress(
      'target',
      { 'rewrite-target': '/$1', 'configuration-snippet': 'rewrite ^/a/keep /kept break;' },
      { paths: { '~/a/(.*)': 'app' } },
    ),
    nginxIngress('cache', {
      'proxy-buffering': 'on',
      'configuration-snippet':
        'proxy_cache zone; proxy_cache_valid 200 1h; proxy_cache_key $uri$http_team; add_header T-C $upstream_cache_status;',
    }),
  ];
  const config = {
    'server-snippet': 'location /.git { deny all; }',
    'location-snippet': 'more_set_headers "Site: 1";',
  };
  gateway = await startNginxWorld([...cases, ...others], {
    'nginx-snippets': 'true',
    'nginx-config': JSON.stringify(config),
  });
});

afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await authServer[Symbol.asyncDispose]();
});

async function outcome(host: string, request: string): Promise<string> {
  const [line = '', ...fields] = request.split('|');
  const [target = '', method = 'GET'] = line.split(' ').toReversed();
  return summary(await gateway.world.ask(gateway.http, get(target, host, ...fields).replace('GET', method)));
}

function summary(answer: Answer): string {
  const { status, headers, body } = answer;
  const seen = body.includes('"server":') ? seenBy(answer) : null;
  const start =
    seen === null ? [status, ...(headers.get('location') ?? (status === 200 ? [body] : []))] : [seen.server, seen.url];
  return [...start, ...marked('>', Object.entries(seen?.headers ?? {})), ...marked('<', [...headers])].join(' ');
}

function marked(sign: string, headers: [string, unknown][]): string[] {
  return headers
    .flatMap(([name, value]) => (name.startsWith('t-') ? [`${sign}${name.slice(2)}=${String(value)}`] : []))
    .toSorted();
}

describe('snippets', () => {
  it.each(Object.entries(snippetCases))('respond as nginx does: %s', async (host, { requests }) => {
    const found = await Promise.all(
      Object.keys(requests).map(async (request) => [request, await outcome(host, request)]),
    );
    expect(Object.fromEntries(found)).toEqual(requests);
  });

  it.each([
    ['apply to their own Ingress', 'shared', '/a', 'app /a <a=1'],
    ['refuse by location on other Ingresses of the host', 'shared', '/b/secret', '403'],
    ['refuse by condition on other Ingresses of the host', 'shared', '/b|User-Agent: Bot', '403'],
    ['do not answer for another Ingress', 'shared', '/b/taken', 'other /b/taken'],
    ['do not divert requests of another Ingress', 'shared', '/b/diverted', 'other /b/diverted'],
    ['rewrite within their route', 'open', '/old/a', 'app /a'],
    ['do not rewrite past the protection of another Ingress', 'open', '/old/admin/a', '403'],
    [
      'rewrite to another Ingress that admits the client',
      'open',
      '/old/admin/a|X-Forwarded-For: 10.0.0.1',
      'app /admin/a',
    ],
    ['rewrite to another backend, once', 'registry', '/v2/a?b', 'other /repo/a?b >from=/v2/a?b >hop=a <once=1'],
    ['rewrite ten times', 'registry', `/${'x'.repeat(10)}/a`, `app /done/a >from=/${'x'.repeat(10)}/a <once=1`],
    ['do not rewrite an eleventh time', 'registry', `/${'x'.repeat(11)}/a`, '500'],
    ['rewrite to a path without a route', 'prefixed', '/lost', '404'],
    ['rewrite in the server only once', 'prefixed', '/a', 'other /app/a'],
    ['do not repeat the refusals of the server', 'prefixed', '/app/a', '403'],
    ["show another Ingress's login the new path", 'auth', '/door/health', 'app /health'],
    ["do not skip another Ingress's login", 'auth', '/door/secret', '401'],
    ['do not skip the path conditions of attached filters', 'attached', '/old/admin', '403'],
    ['close the paths for an unknown directive', 'unknown', '/', '503'],
    ['do not skip address rules with break', 'break', '/', '403'],
    ['have locations to which annotations do not apply', 'break', '/public', 'other /public'],
    ['keep authentication', 'auth', '/|Key: good', '401'],
    ['exchange headers with the authentication server', 'auth', '/|Token: good', 'app / >user=ann'],
    ['admit requests without a forged identity', 'auth', '/health|T-User: eve', 'app /health'],
    ['serve a location without authentication', 'auth', '/assets/a', 'other /assets/a'],
    ['do not let dot segments leave that location', 'auth', '/assets/%2e%2e/a', '401'],
    ['do not test a port that the client claims', 'port:443', '/', '403'],
    ['escape variables in a body', 'page', '/mark|Text: "', 'app /"'],
    ['choose another Service', 'switch', '/?w=1', 'other /?w=1'],
    ['keep the Service otherwise', 'switch', '/', 'app /'],
    ['are followed by rewrite-target', 'target', '/a/b', 'app /b'],
    ['skip rewrite-target with break', 'target', '/a/keep', 'app /kept'],
    ['of the ConfigMap apply to all Ingresses', 'switch', '/.git/config', '403'],
  ])('%s', async (_, host, request, expected) => {
    expect(await outcome(host, request)).toBe(expected);
  });

  it('keep the body of a request that they hand to another path', async () => {
    const response = await new Promise<IncomingMessage>((resolve) => {
      const options = { method: 'PUT', headers: { Host: 'registry' }, agent: false };
      send(`http://127.0.0.1:${gateway.http}/v2/a`, options, resolve).end('layer');
    });
    expect(JSON.parse(String(await buffer(response)))).toMatchObject({ server: 'other', body: 'layer' });
  });

  it.each([
    ['unpack', 'layer'.length],
    ['drop', 0],
  ])('hand over the body as the filter %s has left it', async (host, bodyBytes) => {
    const response = await new Promise<IncomingMessage>((resolve) => {
      const options = { method: 'PUT', headers: { Host: host, 'Content-Encoding': 'gzip' }, agent: false };
      send(`http://127.0.0.1:${gateway.http}/old/a`, options, resolve).end(gzipSync('layer'));
    });
    expect(response.statusCode).toBe(200);
    expect(JSON.parse(String(await buffer(response)))).toMatchObject({ url: '/a', bodyBytes });
  });

  it('let a cache store the response of the new path, but not across the protection of another Ingress', async () => {
    expect(await outcome('cached', '/old/a|T-Try: 1')).toBe('app /a >try=1');
    expect(await outcome('cached', '/old/a|T-Try: 2')).toBe('app /a >try=1');
    expect(await outcome('cached', '/old/admin|X-Forwarded-For: 10.0.0.1')).toBe('app /admin');
    expect(await outcome('cached', '/old/admin')).toBe('403');
  });

  it('change Forwarded together with the X-Forwarded headers', async () => {
    expect(seenBy(await gateway.ask('scheme', '/')).headers['forwarded']).toContain(';proto=https');
  });

  it('add the location-snippet of the ConfigMap', async () => {
    expect((await gateway.ask('shared', '/b')).headers.get('site')).toEqual(['1']);
  });

  it("change the backend's headers before they add their own", async () => {
    const answer = await gateway.ask('cookies', '/', 'Key: good');
    expect(summary(answer)).toBe('200 /app/a <gone=own');
    expect(answer.headers.get('set-cookie')).toEqual(['a=1; Path=/app/; Secure; SameSite=Strict']);
  });

  it('compress a body after text substitution', async () => {
    const headers = { Host: 'page', Text: 'new', 'Accept-Encoding': 'gzip' };
    const response = await new Promise<IncomingMessage>((resolve) => {
      send(`http://127.0.0.1:${gateway.http}/mark`, { headers, agent: false }, resolve).end();
    });
    expect(String(gunzipSync(await buffer(response)))).toContain('"/new"');
  });

  it('cache by their key', async () => {
    await outcome('cache', '/|Team: a|T-N: 1');
    expect(await outcome('cache', '/|Team: a|T-N: 2')).toBe('app / >n=1 <c=HIT');
    expect(await outcome('cache', '/|Team: b|T-N: 3')).toBe('app / >n=3 <c=MISS');
  });
});
