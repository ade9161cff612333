import { describe, expect, it } from 'vitest';
import { noNginxClass } from '../annotations/options.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { readDocument, compile } from '#test/support/extensions.ts';

/** Returns the findings of the Ingress `b`. */
function findings(...documents: Readonly<Record<string, unknown>>[]): string[] {
  const objects = [...service('app', 1), ...documents].flatMap((document) => readDocument(document, '').objects);
  const ingress = { ...ingressOfFiles, nginx: { ...noNginxClass, className: 'nginx' } };
  const { diagnostics } = compile(objects, { portMode: 'files', ingress });
  return (diagnostics.get('Ingress/default/b') ?? []).map(({ code, message }) => `${code}: ${message}`);
}

describe('verdicts on annotations of ingress-nginx', () => {
  it.each<[Record<string, string>, string, string]>([
    [{ 'proxy-body-size': '8M', 'use-regex': 'on' }, 'AnnotationsWork', 'proxy-body-size, use-regex work as in'],
    [{ 'custom-http-errors': '404' }, 'AnnotationDiffers', 'set `default-backend`'],
    [{ 'proxy-buffering': 'on' }, 'AnnotationWithoutMeaning', 'response bodies are streamed'],
    [{ 'cors-max-age': '1' }, 'AnnotationWithoutMeaning', 'it needs `enable-cors: "true"`'],
    [{ 'proxy-body-size': '8 MB' }, 'AnnotationNotApplied', 'is "8 MB"; expected a size such as `8m`'],
    [{ 'denylist-source-range': '10.0.0.1,a' }, 'InvalidAnnotation', 'has "a"'],
    [
      { 'whitelist-source-ranges': '10.0.0.1' },
      'ForeignProtection',
      'correct the spelling to `whitelist-source-range`',
    ],
    [{ 'whitlist-sorce-rnage': '10.0.0.1' }, 'ForeignProtection', 'correct the spelling to `whitelist-source-range`'],
    [{ 'blacklist-source-range': '10.0.0.1' }, 'ForeignProtection', 'no such annotation'],
    [{ 'whitelist-source-ip': '10.0.0.1' }, 'ForeignProtection', 'no such annotation'],
    [{ 'auth-jwt': 'on' }, 'ForeignProtection', 'no such annotation'],
    [{ 'proxy-ssl-server': 'on' }, 'UnknownAnnotation', 'has no effect'],
    [{ 'service-snippet': 'gzip on;' }, 'UnknownAnnotation', 'has no effect'],
    [{ 'enable-security': 'true' }, 'UnknownAnnotation', 'has no effect'],
    [{ 'custom-headers': 'absent' }, 'ValueNotFound', 'ConfigMap default/absent does not exist'],
    [{ 'custom-headers': 'other/headers' }, 'CrossNamespaceReference', 'create a ReferenceGrant'],
    [{ 'allowlist-source-range': '' }, 'InvalidAnnotation', 'is empty'],
    [{ 'whitelist-source-range': '' }, 'AnnotationWithoutMeaning', 'its value is empty'],
    [{ 'ssl-redirect': 'off' }, 'AnnotationNotApplied', 'ingress-nginx ignores too'],
    [{ 'upstream-hash-by': '$geoip_city' }, 'AnnotationNotApplied', 'there is no variable `$geoip_city`'],
    [{ 'upstream-hash-by': '$host$status' }, 'AnnotationNotApplied', 'has no value before the response'],
    [{ 'upstream-hash-by': '$1' }, 'AnnotationNotApplied', 'unless the path is a regular expression'],
    [{ 'upstream-hash-by': '$1$request_method', 'use-regex': 'true' }, 'AnnotationsWork', 'upstream-hash-by'],
    [{ 'enable-global-auth': 'no' }, 'AnnotationNotApplied', 'ingress-nginx ignores too'],
    [{ 'limit-rps': '-1' }, 'AnnotationsWork', 'limit-rps works'],
    [{ 'proxy-set-headers': 'a' }, 'AnnotationWithoutMeaning', 'no such annotation'],
    [{ 'limit-req-status-code': '429' }, 'AnnotationWithoutMeaning', 'no such annotation'],
    [{ canary: 'true' }, 'CanaryNotServed', 'no stable Ingress in this namespace has Prefix / of b'],
  ])('%j gives %s', (keys, code, text) => {
    expect(findings(nginxIngress('b', keys)).find((line) => line.startsWith(code))).toContain(text);
  });

  it.each([
    ['ngnix.ingress.kubernetes.io/whitelist-source-range', 'InvalidAnnotation'],
    ['ngnix.ingress.kubernetes.io/whitelist-source-ranges', 'InvalidAnnotation'],
    ['nginx.ingress.kubernetes.io.whitelist-source-range', 'InvalidAnnotation'],
    ['whitelist-source-range', 'InvalidAnnotation'],
    ['ingress.kubernetes.io/whitelist-source-range', 'InvalidAnnotation'],
    ['example.com/auth-url', 'InvalidAnnotation'],
    ['easegress.ingress.kubernetes.io/auth-type', 'InvalidAnnotation'],
    ['easegress.megaease.com/allow-ips', 'InvalidAnnotation'],
    ['easegress.megaease.com/required-filters', 'InvalidAnnotation'],
    ['ngnix.ingress.kubernetes.io/proxy-read-timeout', 'UnknownAnnotation'],
    ['nginx.ingress.kubernetes.io/rewrite-taget', 'UnknownAnnotation'],
    ['easegress.ingress.kubernetes.io/proxy-body-size', 'UnknownAnnotation'],
    ['monitor.example.com/auth-type', ''],
    ['example.com/ssl-redirect', ''],
    ['nginx.org/proxy-read-timeout', ''],
    ['description', ''],
  ])('judge the name %s as `%s`', (name, code) => {
    const codes = (more = {}): string =>
      findings(nginxIngress('b', {}, { annotations: { [name]: '10.0.0.0/8', ...more } }))
        .map((line) => line.split(':')[0])
        .join();
    expect(codes()).toBe(code);
    expect(codes({ 'easegress.ingress.kubernetes.io/ignore': name })).toBe('');
  });

  it.each([
    ['limit-cpu', '1', false],
    ['block-id', '7', false],
    ['oauth-url', 'https://login.example', false],
    ['auth-type', 'sso', false],
    ['allow-ips', '10.0.0.0/8', true],
    ['ingress.kubernetes.io/limit-rps', '0', false],
    ['ingress.kubernetes.io/limit-rps', '5', true],
    ['ingress.kubernetes.io/limit-rate', '500', false],
    ['ingress.kubernetes.io/configuration-snippet', 'gzip on;\nadd_header X-Frame-Options deny;', false],
    ['ingress.kubernetes.io/configuration-snippet', 'allow 10.0.0.0/8;\ndeny all;', true],
    ['example.com/server-snippet', 'location /admin { return 403; }', true],
    ['ngnix.ingress.kubernetes.io/proxy-ssl-server', 'on', false],
    ['ngnix.ingress.kubernetes.io/blacklist-source-range', '10.0.0.0/8', true],
    ['easegress.megaease.com/allowed-ips', '10.0.0.0/8', true],
    ['easegress.megaease.com/allow-dns', 'true', false],
    ['easegress.megaease.com/folders', 'a', false],
    ...(
      [
        ["if ($host = 'www.shop.example') {\n  return 301 https://shop.example$request_uri;\n}", false],
        ['if ($uri ~ "^/old$") { return 308 /new; }', false],
        ['location = /robots.txt { return 200 "User-agent: *; deny all"; }', false],
        ["if ($request_method = 'OPTIONS') { return 200; }", false],
        ["if ($request_method = 'OPTIONS') { add_header Access-Control-Max-Age 600; return 204; }", false],
        ['if ($cookie_session = "") { return 204; }', true],
        ['ssl_protocols TLSv1.2 TLSv1.3; limit_rate 500k;', false],
        ['return 302 https://login.example;', true],
        ['return https://login.example;', true],
        ['if ($remote_addr != 192.0.2.1) { return 301 https://example.com; }', true],
        ['if ($cookie_session = "") { return 200 "Log in"; }', true],
        ['if ($http_x_key != secret) { return 308 /; }', true],
        ['if ($http_x_key = secret) { break; } return 301 /;', true],
        ['set $who $remote_addr; if ($who != 192.0.2.1) { return 301 /; }', true],
        ['limit_rate 500k; limit_req zone=one;', true],
        ['ssl_protocols TLSv1.3; ssl_verify_client on;', true],
        ['return 301 /; access_by_lua_block { ngx.exit(403) }', true],
      ] as const
    ).map(([text, isLost]): [string, string, boolean] => ['ingress.kubernetes.io/server-snippet', text, isLost]),
  ])('judge %s: %j as a lost restriction: %s', (name, value, isLost) => {
    const found = findings(nginxIngress('b', {}, { annotations: { [name]: value } })).join();
    expect(found.includes('InvalidAnnotation')).toBe(isLost);
  });

  it('name the annotation that was meant', () => {
    expect(findings(nginxIngress('b', { 'rewrite-taget': '/' })).join()).toContain(
      'did you mean `nginx.ingress.kubernetes.io/rewrite-target`?',
    );
  });

  it.each([
    [{ 'whitelist-source-range': '10.0.0.0/8' }, '10.0.0.0/8'],
    [{}, '0.0.0.0/0'],
  ])('accept another prefix if %j repeats it, or if %s restricts nothing', (keys, value) => {
    const annotations = { 'example.com/whitelist-source-range': value };
    expect(findings(nginxIngress('b', keys, { annotations })).join()).not.toContain('InvalidAnnotation');
  });

  it('do not mention the retry policy if the Service is missing', () => {
    const messages = findings(
      nginxIngress(
        'b',
        { 'proxy-next-upstream': 'error timeout http_500 http_502 http_503 http_504' },
        { paths: { '/': 'absent' } },
      ),
    );
    expect(messages.join('\n')).toContain('ServiceNotFound');
    expect(messages.join('\n')).not.toContain('no pool uses');
  });

  it('say that the verification of backends does not pass to other Ingresses of the host', () => {
    const https = { 'backend-protocol': 'HTTPS' };
    const verified = { ...https, 'proxy-ssl-secret': 'ca', 'proxy-ssl-verify': 'on' };
    const messages = (keys: Record<string, string>): string =>
      findings(nginxIngress('a', verified, { host: 'b', paths: { '/a': 'app' } }), nginxIngress('b', keys)).join('\n');
    expect(messages(https)).toMatch(/AnnotationDiffers: .*Ingress default\/a .* not verified/);
    expect(messages(verified) + messages({})).not.toContain('AnnotationDiffers');
  });

  it('only warn about missing custom headers in our own class', () => {
    const own = nginxIngress('b', { 'custom-headers': 'absent' }, { spec: { ingressClassName: 'easegress' } });
    const messages = findings(own).join('\n');
    expect(messages).toMatch(/AnnotationNotApplied: .*default\/absent does not exist/);
    expect(messages).not.toMatch(/ValueNotFound|503/);
  });

  it('say which Ingress decides for a host', () => {
    const second = nginxIngress('b', { 'app-root': '/b' }, { host: 'a', paths: { '/b': 'app' } });
    expect(findings(nginxIngress('a', { 'app-root': '/a' }), second).join('\n')).toContain(
      'AnnotationOverruled: the older Ingress default/a',
    );
  });

  it('name the unsupported feature that an expression needs', () => {
    const messages = findings(nginxIngress('b', { 'use-regex': 'true' }, { paths: { '~/a/(?!b)': 'app' } }));
    expect(messages.join('\n')).toContain('ExpressionNotSupported: `path` is "/a/(?!b)" and needs look-ahead');
  });
});
