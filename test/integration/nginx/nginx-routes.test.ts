import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { backend, service } from '#test/support/fixtures/ingress-manifests.ts';
import { nginxIngress, type NginxWorld, seenBy, startNginxWorld } from '#test/support/gateway/nginx-world.ts';

const internal = { 'whitelist-source-range': '10.0.0.0/8, 192.168.20.1' };
const ours = { spec: { ingressClassName: 'easegress' } };
const own = 'easegress.ingress.kubernetes.io/';
const [withoutEndpoints = {}] = service('empty', 1);
let gateway: NginxWorld;

const alternating = 'allow 10.0.0.1; deny 10.0.0.2; '.repeat(5);

const denials = 'location /admin { deny all; } location ^~ /metrics { deny all; }';

beforeAll(async () => {
  gateway = await startNginxWorld(
    [
      withoutEndpoints,
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'headers' }, data: { 'X-Price': '$5' } },
      nginxIngress('plain', {}, { paths: { '/': 'app', '~/pre': 'other', '~/dir/': 'other' } }),
      nginxIngress(
        'rewrite',
        { 'rewrite-target': '/$2', 'x-forwarded-prefix': '/api' },
        { paths: { '~/api(/|$)(.*)': 'app' } },
      ),
      nginxIngress('private', internal),
      nginxIngress('private-2', {}, { host: 'private', paths: { '~/public': 'other' } }),
      nginxIngress(
        'walled',
        { 'server-snippet': denials },
        { paths: { '/': 'app', '~/admin': 'app', '~/open': 'app' } },
      ),
      nginxIngress('walled-2', {}, { host: 'walled', paths: { '~/metrics': 'other' } }),
      nginxIngress('moving', { 'configuration-snippet': 'rewrite ^/go(/.*) $1 last;' }),
      nginxIngress('moving-2', internal, { host: 'moving', paths: { '~/admin': 'app' } }),
      nginxIngress('rewrite-2', {}, { host: 'rewrite', paths: { '/docs': 'other' } }),
      nginxIngress('unchanged', { 'rewrite-target': '/', 'x-forwarded-prefix': '/api' }),
      nginxIngress('query', { 'rewrite-target': '/find?q=$1' }, { paths: { '~/(.+)': 'app' } }),
      nginxIngress('away', { 'rewrite-target': 'https://b.test/$1' }, { paths: { '~/(.*)': 'app' } }),
      nginxIngress('moved', { 'permanent-redirect': 'https://b.test$request_uri' }, { paths: { '/': 'absent' } }),
      nginxIngress('root', { 'app-root': '/ui', 'from-to-www-redirect': 'true' }, { paths: { '/ui': 'app' } }),
      nginxIngress('forced', { 'force-ssl-redirect': 'True' }),
      nginxIngress('guarded', { 'server-alias': 'alias,plain' }),
      nginxIngress(
        'guarded-2',
        { ...internal, 'denylist-source-range': '10.6.6.6' },
        { host: 'guarded', paths: { '/admin': 'app' } },
      ),
      nginxIngress('ahead', {}),
      nginxIngress('ahead-2', { ...internal, 'use-regex': 'true' }, { host: 'ahead', paths: { '~/a/(?!b)': 'app' } }),
      nginxIngress('end', {}),
      nginxIngress(
        'end-2',
        { ...internal, 'rewrite-target': '/$2' },
        { host: 'end', paths: { '~/a(/|$)(.*)': 'app' } },
      ),
      nginxIngress('php', { 'server-snippet': 'location ~ [.$]php$ { deny all; } if ($uri ~ ^/a$) { return 410; }' }),
      nginxIngress('confined', {}, { spec: { defaultBackend: backend('other') }, paths: { '/a': 'app' } }),
      nginxIngress('bare', { 'permanent-redirect': 'https://b.test' }, { spec: { rules: [{ host: 'bare' }] } }),
      nginxIngress('retired', { 'rewrite-target': 'https://b.test/$1' }, { spec: { rules: [{ host: 'retired' }] } }),
      nginxIngress('partly', { 'rewrite-target': 'https://b.test/$1' }, { paths: { '~/a/(.*)': 'app' } }),
      nginxIngress(
        'defaulted',
        { 'rewrite-target': 'https://b.test/' },
        { spec: { defaultBackend: backend('other'), rules: [{ host: 'defaulted' }] } },
      ),
      nginxIngress('own', {}, { ...ours, paths: { '/a': 'app' } }),
      nginxIngress(
        'own-2',
        { 'permanent-redirect': 'https://b.test' },
        { spec: { ...ours.spec, rules: [{ host: 'own' }] } },
      ),
      nginxIngress('own-path', { 'permanent-redirect': 'https://b.test' }, { ...ours, paths: { '/a': 'app' } }),
      nginxIngress('inward', { 'rewrite-target': '/b' }, { paths: { '/a': 'app' } }),
      nginxIngress('bare-2', { 'temporal-redirect': 'https://c.test' }, { host: 'bare', paths: { '/c': 'app' } }),
      nginxIngress(
        'rest',
        {
          ...internal,
          'configuration-snippet': 'if ($uri = /old) { return 308 /a; } proxy_pass http://other;',
          'server-snippet': 'location /own { proxy_pass http://app; }',
        },
        { paths: { '/a': 'app' } },
      ),
      nginxIngress('broken', { 'whitelist-source-range': '10.0.0.0/33' }),
      nginxIngress('waf', { 'enable-modsecurity': 'true', 'modsecurity-snippet': 'SecRuleEngine On' }),
      nginxIngress('allowed', { 'configuration-snippet': `${alternating} allow 127.0.0.1; deny all;` }),
      nginxIngress('denied', { 'configuration-snippet': `deny 127.0.0.0/8; ${alternating} allow 127.0.0.1;` }),
      nginxIngress('unlisted', { 'configuration-snippet': alternating }),
      nginxIngress('detecting', { 'enable-modsecurity': 'true' }),
      nginxIngress(
        'no-waf',
        { 'modsecurity-snippet': 'SecRuleEngine On' },
        { annotations: { [`${own}ignore`]: 'modsecurity-snippet' } },
      ),
      nginxIngress('ignored', internal, { ...ours, annotations: { [`${own}ignore-foreign`]: 'true' } }),
      nginxIngress('ours', internal, ours),
      nginxIngress('split', internal),
      nginxIngress(
        'split-2',
        { canary: 'true', 'canary-by-header': 'X-Canary', 'canary-weight': '100' },
        { host: 'split', paths: { '/': 'other' } },
      ),
      nginxIngress('idle', {}),
      nginxIngress('idle-2', { canary: 'true', 'canary-weight': '100' }, { host: 'idle', paths: { '/': 'empty' } }),
      nginxIngress('lonely', { canary: 'true', 'canary-weight': '100' }),
      nginxIngress('spare', { ...internal, 'default-backend': 'errors' }, { paths: { '/': 'empty', '/b': 'absent' } }),
      nginxIngress('pages', { ...internal, 'default-backend': 'errors', 'custom-http-errors': '403' }),
      nginxIngress('cors', {
        'enable-cors': 'true',
        'cors-allow-origin': 'https://*.a.test',
        'custom-headers': 'headers',
      }),
      nginxIngress('small', { 'proxy-body-size': '1K', 'upstream-vhost': '$service_name.$namespace' }),
    ],
    { 'nginx-snippets': 'true' },
  );
});
afterAll(() => gateway[Symbol.asyncDispose]());

const inside = 'X-Forwarded-For: 10.1.1.1';

describe('an Ingress for ingress-nginx', () => {
  it.each([
    // `SetDefaultNGINXPathType` in ingress-nginx turns ImplementationSpecific into Prefix.
    ['plain', '/pre', 'other /pre'],
    ['plain', '/pre/a', 'other /pre/a'],
    ['plain', '/prefix', 'app /prefix'],
    ['private', '/public/a', 'other /public/a'],
    ['private', '/public-keys', '403'],
    ['walled', '/admin', '403'],
    ['walled', '/admin/a', '403'],
    ['walled', '/metrics', '403'],
    ['walled', '/open', 'app /open'],
    ['moving', '/go/admin/a', '403'],
    ['moving', '/go/admins', 'app /admins'],
    ['plain', '/dir?a', '301 http://plain/dir/?a'],
    ['plain', '/a//b%2Fc', 'app /a//b%2Fc'],
    ['plain', '/../a', '400'],
    ['rewrite', '/API/a%20b?c', 'app /a%20b?c'],
    ['rewrite', '/api', 'app /'],
    ['rewrite', '/apis', '404'],
    ['rewrite', '/DOCS2', 'other /DOCS2'],
    ['query', '/a&b?c', 'app /find?q=a%26b&c'],
    ['away', '/a?b', '302 https://b.test/a?b'],
    ['moved', '/a?b', '301 https://b.test/a?b'],
    ['root', '/', '302 http://root/ui'],
    ['root', '/else', '404'],
    ['www.root', '/ui?a', '308 http://root/ui?a'],
    ['forced', '/', 'app /', 'X-Forwarded-Proto: https'],
    ['guarded', '/admin', '403'],
    ['guarded', '//admin', '403'],
    ['guarded', '/a/%2e%2e/admin', '403'],
    ['guarded', '/admin', 'app /admin', inside],
    ['guarded', '/admin', '403', 'X-Forwarded-For: 10.6.6.6'],
    ['alias', '/', 'app /'],
    ['alias', '/admin', '403'],
    ['ahead', '/a/c', '503'],
    ['ahead', '/b', 'app /b'],
    ['broken', '/', '503'],
    ['waf', '/', '503'],
    ['allowed', '/', 'app /'],
    ['denied', '/', '403'],
    ['unlisted', '/', 'app /'],
    ['detecting', '/', 'app /'],
    ['no-waf', '/', 'app /'],
    ['ignored', '/', 'app /'],
    ['ours', '/', '403'],
    ['split', '/', '403'],
    ['split', '/', 'other /', inside],
    ['split', '/', 'app /', inside, 'X-Canary: never'],
    ['end', '/a%0A', '403'],
    ['end', '/a%0A', 'app /', inside],
    ['end', '/a%0Ab', 'app /a%0Ab'],
    ['php', '/a.php%0A', '403'],
    ['php', '/a%0A', '410'],
    ['php', '/anphp', 'app /anphp'],
    ['confined', '/b', 'other /b'],
    ['unknown', '/b', '404'],
    ['bare', '/b', '301 https://b.test'],
    ['bare', '/c', '302 https://c.test'],
    ['retired', '/b?c', '302 https://b.test/?c'],
    ['partly', '/a/b', '302 https://b.test/b'],
    ['partly', '/b', '302 https://b.test/'],
    ['defaulted', '/b', '302 https://b.test/'],
    ['own', '/a', 'app /a'],
    ['own', '/b', '301 https://b.test'],
    ['own-path', '/a', '301 https://b.test'],
    ['own-path', '/b', '404'],
    ['inward', '/b', '404'],
    ['rest', '/old', '308 http://rest/a'],
    ['rest', '/a', '403'],
    ['rest', '/a', 'other /a', inside],
    ['rest', '/b', '404'],
    ['rest', '/own', 'app /own'],
    ['idle', '/', 'app /'],
    ['lonely', '/', '404'],
    ['spare', '/a', 'errors /a', inside],
    ['spare', '/b', 'errors /b', inside],
    ['spare', '/b', '403'],
    ['pages', '/a', 'errors /'],
    ['pages', '/a', 'app /a', inside],
  ])('%s%s gives %s', async (host, target, expected, ...fields) => {
    expect(await gateway.outcome(host, target, ...fields)).toBe(expected);
  });

  it('redirects to HTTPS without a certificate if that is forced', async () => {
    expect(await gateway.outcome('forced', '/a')).toBe(`308 https://forced:${gateway.https}/a`);
  });

  it('sends the headers that backends of ingress-nginx expect', async () => {
    const { headers } = seenBy(await gateway.ask('rewrite', '/api', inside, 'X_Real_IP: 1.1.1.1', 'Proxy: a'));
    expect(headers).toMatchObject({ 'x-real-ip': '10.1.1.1', 'x-scheme': 'http', 'x-forwarded-prefix': '/api' });
    expect([headers['x_real_ip'], headers['proxy']]).toEqual([undefined, undefined]);
    expect(seenBy(await gateway.ask('unchanged', '/a')).headers['x-forwarded-prefix']).toBeUndefined();
    expect(seenBy(await gateway.ask('small', '/')).headers['host']).toBe('app.default');
    expect(seenBy(await gateway.ask('pages', '/a')).headers).toMatchObject({
      'x-code': '403',
      'x-original-uri': '/a',
      'x-ingress-name': 'pages',
    });
  });

  it.each([
    ['https://b.a.test', ['https://b.a.test']],
    ['https://c.b.a.test', undefined],
    ['https://b.a.test.evil', undefined],
  ])('answers the origin %s with %j', async (origin, expected) => {
    const { headers } = await gateway.ask('cors', '/', `Origin: ${origin}`);
    expect([headers.get('access-control-allow-origin'), headers.get('x-price')]).toEqual([expected, ['$5']]);
  });

  it.each([
    ['small', 1025],
    ['plain', 1024 * 1024 + 1],
  ])('%s refuses a body of %i bytes', async (host, bytes) => {
    expect(await gateway.outcome(host, '/', `Content-Length: ${bytes}`)).toBe('413');
  });
});
