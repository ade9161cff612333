import { describe, expect, it } from 'vitest';
import { ingressPrefix, isIssued, readableAnnotations, readIngressAnnotations } from './annotations.ts';

const higress = 'higress.io/';

function read(annotations: Readonly<Record<string, string>>): { closed: boolean; codes: string[] } {
  const { closed, findings } = readIngressAnnotations(annotations);
  return { closed, codes: findings.map(({ code }) => code) };
}

describe('our own annotations', () => {
  it.each([
    ['rewrite-target', '/v1', { rewriteTarget: '/v1' }],
    ['proxy-load-balance', 'random', { loadBalance: 'random' }],
    ['proxy-load-balance', 'ipHash', { loadBalance: 'ipHash' }],
    ['proxy-header-hash-key', 'X-User', { headerHashKey: 'X-User' }],
    ['proxy-server-max-size', '-1', { serverMaxBodySize: -1 }],
    ['proxy-timeout', '1m30s', { timeout: '1m30s' }],
    ['ssl-redirect', 'false', { sslRedirect: false }],
    ['websocket', 'true', {}],
    ['websocket-insecure-skip-verify', 'true', {}],
  ])('%s: %s sets %j', (name, value, expected) => {
    const { settings, closed, findings } = readIngressAnnotations({ [ingressPrefix + name]: value });
    expect({ closed, findings }).toEqual({ closed: false, findings: [] });
    expect(settings).toMatchObject(expected);
  });

  it.each([
    ['rewrite-target', 'v1', 'InvalidAnnotation'],
    ['proxy-load-balance', 'best', 'InvalidAnnotation'],
    ['proxy-server-max-size', '8m', 'InvalidAnnotation'],
    ['proxy-timeout', '5', 'InvalidAnnotation'],
    ['ssl-redirect', 'no', 'InvalidAnnotation'],
    ['ignore-foreign', 'yes', 'InvalidAnnotation'],
    ['websocket-origin-patterns', 'a.io', 'ProtectionNotActive'],
    ['websocket-origin-paterns', 'a.io', 'InvalidAnnotation'],
  ])('%s: %s closes the Ingress: %s', (name, value, code) => {
    expect(read({ [ingressPrefix + name]: value })).toEqual({ closed: true, codes: [code] });
  });

  it.each([
    ['rewrite-target', '/$2', 'LiteralPattern'],
    ['proxy-load-balance', 'headerHash', 'PoolSettingIgnored'],
    ['proxy-forward-key', 'X-Key', 'PoolSettingIgnored'],
    ['websocket-client-max-msg-size', '1', 'NotYetActive'],
    ['constructor', '1', 'UnknownAnnotation'],
  ])('%s: %s is reported, and the Ingress is served: %s', (name, value, code) => {
    expect(read({ [ingressPrefix + name]: value })).toEqual({ closed: false, codes: [code] });
  });
});

describe('annotations of other controllers', () => {
  it.each([
    'higress.io/auth-url',
    'higress.io/auth-tls-secret',
    'higress.io/whitelist-source-range',
    'higress.io/denylist-source-range',
    'higress.io/limit-rps',
    'higress.io/enable-modsecurity',
    'higress.io/configuration-snippet',
    'nginx.org/policies',
    'nginx.org/jwt-key',
    'appprotect.f5.com/app-protect-enable',
    'haproxy.org/allow-list',
    'haproxy.org/rate-limit-requests',
    'haproxy-ingress.github.io/auth-type',
    'traefik.ingress.kubernetes.io/router.middlewares',
    'konghq.com/plugins',
    'alb.ingress.kubernetes.io/inbound-cidrs',
    'alb.ingress.kubernetes.io/wafv2-acl-arn',
    'appgw.ingress.kubernetes.io/waf-policy-for-path',
    'k8s.apisix.apache.org/allowlist-source-range',
    'higress.io/auth-type',
    'haproxy.router.openshift.io/ip_whitelist',
    'haproxy.router.openshift.io/rate-limit-connections.rate-http',
    'zalando.org/skipper-filter',
  ])('%s is a protection, so the Ingress is closed until a user opts to ignore it', (name) => {
    expect(read({ [name]: 'x' })).toEqual({ closed: true, codes: ['ForeignProtection'] });
    expect(read({ [name]: 'x', [`${ingressPrefix}ignore-foreign`]: 'true' })).toEqual({ closed: false, codes: [] });
    expect(read({ [name]: 'x', [`${ingressPrefix}ignore-foreign`]: 'false' }).closed).toBe(true);
  });

  it.each([
    [`${higress}proxy-body-size`, '8m'],
    [`${higress}ssl-redirect`, 'false'],
    [`${higress}enable-modsecurity`, 'false'],
    [`${higress}enable-global-auth`, 'false'],
    [`${higress}whitelist-source-range`, '0.0.0.0/0,::/0'],
    ['traefik.ingress.kubernetes.io/router.entrypoints', 'web'],
    ['projectcontour.io/response-timeout', '1m'],
    ['haproxy.router.openshift.io/timeout', '1m'],
    ['zalando.org/skipper-loadbalancer', 'random'],
  ])('%s: %s protects nothing and is only reported', (name, value) => {
    expect(read({ [name]: value })).toEqual({ closed: false, codes: ['ForeignAnnotation'] });
  });

  it.each([
    [`${higress}canary`, 'true', 'CanaryNotServed'],
    [`${higress}canary`, '1', 'CanaryNotServed'],
    ['mse.ingress.kubernetes.io/canary', 'true', 'CanaryNotServed'],
    ['alb.ingress.kubernetes.io/canary', 'true', 'CanaryNotServed'],
    [`${higress}canary`, 'false', 'ForeignAnnotation'],
    [`${higress}canary-weight`, '100', 'ForeignAnnotation'],
    ['projectcontour.io/canary', 'true', 'ForeignAnnotation'],
  ])('%s: %s is reported as %s', (name, value, code) => {
    const { canary, findings } = readIngressAnnotations({ [name]: value });
    expect([canary, ...findings.map((found) => found.code)]).toEqual([code === 'CanaryNotServed', code]);
  });

  it('are reported in one finding that names the controllers they are meant for', () => {
    const { findings } = readIngressAnnotations({
      [`${higress}limit-rps`]: '1',
      [`${higress}proxy-body-size`]: '1m',
      'konghq.com/plugins': 'p',
    });
    expect(findings).toHaveLength(1);
    expect(findings[0]?.message).toContain('higress.io/limit-rps, konghq.com/plugins');
    const { findings: harmless } = readIngressAnnotations({
      [`${higress}proxy-body-size`]: '1m',
      'konghq.com/tags': 't',
    });
    expect(harmless.map(({ message }) => message)).toEqual([expect.stringContaining('of Higress and Kong have')]);
  });

  it.each([
    [`${higress}whitelist-source-range`, '`ipFilter` of an HTTPServer'],
    [`${higress}limit-rps`, '`RateLimiter` in a Pipeline'],
    [`${higress}auth-url`, 'use a `ForwardAuth`'],
  ])('%s: the finding names the equivalent protection: %s', (name, remedy) => {
    const { findings } = readIngressAnnotations({ [name]: '10.0.0.0/8' });
    expect(findings.map(({ message }) => message)).toEqual([expect.stringContaining(remedy)]);
  });

  it.each([
    [`${higress}backend-protocol`, 'HTTPS', true],
    [`${higress}backend-protocol`, 'HTTP', false],
    ['alb.ingress.kubernetes.io/backend-protocol-version', 'GRPC', true],
    ['haproxy.org/server-ssl', 'true', true],
    ['haproxy.org/server-ssl', 'false', false],
    ['nginx.org/grpc-services', 'shop', true],
  ])('%s: %s gets the advice to use `appProtocol` in the Service: %s', (name, value, reported) => {
    const [found] = readIngressAnnotations({ [name]: value }).findings;
    expect(found?.message.includes(`use \`appProtocol\` for the port in the Service instead of ${name}`)).toBe(
      reported,
    );
  });

  it.each([
    [`${higress}proxy-read-timeout`, '1800', 'proxy-timeout`, which is 60s by default,'],
    ['haproxy.router.openshift.io/timeout', '5m', 'proxy-timeout`, which is 60s by default,'],
    [`${higress}rewrite-target`, '/$2', 'rewrite-target: /`'],
    [`${higress}rewrite-target`, '/v1/$1', 'rewrite-target: /v1`'],
    [`${higress}ssl-redirect`, 'false', 'ssl-redirect: "false"`'],
  ])('%s: %s is reported with its replacement, until that is set: %s', (name, value, remedy) => {
    const reported = `; use \`${ingressPrefix}${remedy} instead of ${name}`;
    const messageOf = (annotations: Record<string, string>): string =>
      readIngressAnnotations(annotations)
        .findings.map(({ message }) => message)
        .join('\n');
    expect(messageOf({ [name]: value })).toContain(reported);
    const [own = ''] = /^[a-z-]+/.exec(remedy) ?? [];
    const configured = { 'proxy-timeout': '5m', 'rewrite-target': '/v1', 'ssl-redirect': 'false' }[own] ?? '';
    expect(messageOf({ [name]: value, [ingressPrefix + own]: configured })).not.toContain('instead of');
  });

  it.each([
    [`${higress}ssl-redirect`, 'true'],
    [`${higress}proxy-connect-timeout`, '30'],
    [`${higress}proxy-send-timeout`, '1800'],
  ])('%s: %s needs no replacement', (name, value) => {
    const [found] = readIngressAnnotations({ [name]: value }).findings;
    expect(found?.message).toMatch(/; remove it, or set `\S+ignore-foreign: "true"`$/);
  });

  it('cause no finding and do not count as a change if the controller is unknown', () => {
    const annotations = { 'example.com/issuer': 'x', 'kubectl.kubernetes.io/last-applied-configuration': '{}' };
    expect(read(annotations)).toEqual({ closed: false, codes: [] });
    expect(readableAnnotations({ ...annotations, 'kubernetes.io/ingress.class': 'c', [`${higress}x`]: '1' })).toEqual({
      'kubernetes.io/ingress.class': 'c',
      [`${higress}x`]: '1',
    });
  });
});

describe('annotations of cert-manager', () => {
  it.each([
    ['cert-manager.io/issuer', 'x', true],
    ['cert-manager.io/cluster-issuer', 'x', true],
    ['kubernetes.io/tls-acme', 'true', true],
    ['kubernetes.io/tls-acme', 'false', false],
    ['cert-manager.io/duration', '90h', false],
  ])('%s: %s means that Secrets are issued: %s', (name, value, issued) => {
    expect(isIssued(readableAnnotations({ [name]: value }))).toBe(issued);
  });
});
