import { load } from 'js-yaml';
import { describe, expect, it } from 'vitest';
import { backend, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { validate } from '../validate.ts';
import { migrateCommand } from './migrate.ts';
import { chartValues } from './chart-values.ts';
import type { IngressReport } from './report.ts';

const migrate = (stdin: string, ...flags: string[]) =>
  runCommand(migrateCommand, ['nginx', ...flags, '-f', '-'], stdin);
const configMap = (data: object, name = 'ingress-nginx-controller') => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name },
  data,
});
const plain = nginxIngress('plain', { 'proxy-body-size': '8m' });

describe('easegress migrate nginx', () => {
  const items = [
    plain,
    nginxIngress('basic', { 'auth-type': 'basic', 'auth-secret': 'users' }, { spec: { ingressClassName: null } }),
    nginxIngress('retries', { 'proxy-next-upstream-timeout': '5' }),
    nginxIngress('script', { 'fastcgi-index': 'index.php' }),
    nginxIngress('firewall', {
      'enable-modsecurity': 'true',
      'enable-owasp-core-rules': 'true',
      'modsecurity-snippet': 'SecRuleEngine On',
    }),
    nginxIngress('snippet', { 'configuration-snippet': 'deny all;' }),
    nginxIngress('inner', {}, { spec: { ingressClassName: 'inner' } }),
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'app' } },
  ];

  it('reports TCP and UDP services, and prints values with their ports', async () => {
    const services = [
      configMap({ 5432: 'shop/db:5432::PROXY', 1: 'db' }, 'tcp-services'),
      configMap({ 53: 'kube-system/dns:53' }, 'ingress-nginx-udp'),
    ];
    const input = manifest(plain, configMap({}), ...services);
    expect((await migrate(input)).out).toContain('ConfigMap default/tcp-services has TCP services on port 1, 5432');
    const { out, err } = await migrate(input, '--configmap');
    expect(err).toContain('default/tcp-services 1: is "db"; expected');
    expect(load(out)).toMatchObject({
      nginxClass: { tcpServices: 'default/tcp-services', udpServices: 'default/ingress-nginx-udp' },
      proxy: { ports: [{ port: 80 }, { port: 443 }, { port: 5432, stream: 'tcp' }, { port: 53, stream: 'udp' }] },
    });
  });

  it('classifies the Ingresses of a chart whose Services and Secrets are absent', async () => {
    const { code, out, err } = await migrate(manifest(...items));
    expect([code, err]).toEqual([1, '']);
    expect(out.split('\n').filter((line) => /^(W| {2}\w)/.test(line))).toEqual([
      'Work as they are (3)',
      '  default/basic',
      '  default/firewall',
      '  default/plain',
      'Work differently (1)',
      '  default/retries',
      'Would be served without some annotations (1)',
      '  default/script',
      'Would answer 503 on some or all paths (1)',
      '  default/snippet (with snippets on: works)',
    ]);
    expect(out).toContain('ModSecurity need `waf.enabled: true`');
    expect(out).toContain('1 more can move with `nginxSnippets: true`');
    expect(out).toContain('not counted: 1 of class inner');
    expect(out).toMatch(
      /assumed to exist: Secret default\/users, Service default\/app\n.*\n4 of 6 Ingresses can move today; not checked: 1 Ingress of another class or none, 2 objects that are not in the input, global options, the controller's flags\n$/,
    );
  });

  it.each([
    [{ 'force-ssl-redirect': 'true' }, true],
    [{ 'force-ssl-redirect': 'true', 'rewrite-target': 'https://new.test/' }, false],
    [{}, false],
  ])('says whether the unmatched paths of an Ingress with %j get 404 instead of a redirect', async (keys, differs) => {
    const { out } = await migrate(manifest(nginxIngress('shop', keys, { paths: { '/a': 'app' } })), '-o', 'json');
    expect(out.includes('unmatched-paths')).toBe(differs);
  });

  const tls = { spec: { tls: [{ hosts: ['a'], secretName: 'tls' }] } };
  const second = (keys: Record<string, string> = {}) => nginxIngress('b', keys, { host: 'a', paths: { '/b': 'app' } });
  const createdAt = (object: Record<string, unknown>, seconds: number) => ({
    ...object,
    metadata: { ...(object['metadata'] as object), creationTimestamp: `2026-01-01T00:00:0${seconds}Z` },
  });
  it.each([
    ['https-first', [nginxIngress('a', { 'app-root': '/a' }, tls)], [nginxIngress('a', { 'app-root': '/a' })]],
    [
      'target-is-path',
      [nginxIngress('a', { 'rewrite-target': '/a' }, { paths: { '/a': 'app' } })],
      [nginxIngress('a', { 'rewrite-target': '/' })],
    ],
    [
      'unvalidated-target',
      [nginxIngress('a', { 'rewrite-target': '/find?q=$1' })],
      [nginxIngress('a', { 'rewrite-target': 'https://b.test/$1' })],
    ],
    [
      'location-is-path',
      [nginxIngress('a', { 'server-snippet': 'location /a { deny all; }' }, { paths: { '~/a': 'app' } })],
      [nginxIngress('a', { 'server-snippet': 'location /a { deny all; }' }, { paths: { '/a': 'app', '~/': 'app' } })],
    ],
    [
      'unrewritten-default',
      [nginxIngress('a', { 'rewrite-target': '/b' }, { spec: { defaultBackend: backend('app') } })],
      [nginxIngress('a', { 'rewrite-target': '/b' })],
    ],
    ['wildcard-alias', [nginxIngress('a', { 'server-alias': '*.b' })], [nginxIngress('a', { 'server-alias': 'b' })]],
    ['shared-host', [nginxIngress('a', {}), second({ 'server-alias': 'c' })], [second({ 'server-alias': 'c' })]],
    [
      'same-age',
      [createdAt(nginxIngress('a', {}), 1), createdAt(second(), 1)],
      [createdAt(nginxIngress('a', {}), 1), createdAt(second(), 2)],
    ],
  ])('names the difference %s only where it applies', async (topic, concerned, others) => {
    const isNamed = async (objects: typeof concerned) =>
      (await migrate(manifest(...objects), '-o', 'json')).out.includes(`"${topic}"`);
    expect([await isNamed(concerned), await isNamed(others)]).toEqual([true, false]);
  });

  it('names what will differ and what to check, each with the Ingresses that it concerns', async () => {
    const target = (prefix: string) => ({ annotations: { [`${prefix}/target`]: '192.0.2.1' } });
    const login = { 'auth-url': 'http://login.test/' };
    const input = manifest(
      configMap({ 'proxy-body-size': '0', 'use-http2': 'false' }),
      nginxIngress('small', { 'proxy-body-size': '8m' }, target('external-dns.kubernetes.io')),
      nginxIngress('streams', { 'proxy-request-buffering': 'off' }, target('external-dns.alpha.kubernetes.io')),
      nginxIngress('rooted', { ...login, 'proxy-body-size': '1m' }, { host: 'small', paths: { '/admin': 'app' } }),
      nginxIngress(
        'uploads',
        { ...login, 'custom-http-errors': '404,502', 'default-backend': 'errors' },
        { paths: { '=/files/': 'app' } },
      ),
      nginxIngress('next', { canary: 'true', 'proxy-body-size': '1m' }, { host: 'small' }),
    );
    const { differences, checks } = JSON.parse((await migrate(input, '-o', 'json')).out) as IngressReport;
    const concerned = [...differences, ...checks].flatMap(({ topic, ingresses }) =>
      ingresses === undefined ? [] : [`${topic}: ${ingresses.join(' ').replaceAll('default/', '')}`],
    );
    expect(concerned).toEqual([
      'refused-error-page: uploads',
      'large-uploads: uploads',
      'unmatched-paths: uploads',
      'exact-folder: uploads',
      'auth-headers: rooted uploads',
      'canary-analysis: next',
      'dns-target: small streams',
    ]);
    const { code, out } = await migrate(input);
    expect(code).toBe(0);
    expect(out).toMatch(
      /\nStill different.*gets 503.*\n {4}concerns default\/uploads\n.*: use-http2\n\nCheck around.*concerns.*docs nginx-differences/s,
    );
  });

  it('prints no advice that is true of every Ingress', async () => {
    expect((await migrate(manifest(plain))).out).not.toMatch(/Still different|Check around/);
  });

  it('does not count an Ingress as movable if some of its requests are known to fail', async () => {
    const login = { 'auth-type': 'basic', 'auth-secret': 'users', 'auth-realm': 'off' };
    const users = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'users' }, stringData: { auth: 'a:{PLAIN}b' } };
    const { code, out } = await migrate(manifest(nginxIngress('shop', login), users));
    expect([code, out]).toEqual([1, expect.stringMatching(/^Would fail some requests.*\n0 of 1 Ingress/s)]);
  });

  it('names beside its verdict what it could not read', async () => {
    const { out } = await migrate(`${manifest(plain, configMap({}), ...service('app', 80))}\n---\n[`);
    expect(out).toMatch(
      /\n1 of 1 Ingress can move today; not checked: 1 unreadable document, the controller's flags\n$/,
    );
  });

  it('reads a List from kubectl, accepts flags without values, and prints JSON', async () => {
    const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
    const { out } = await migrate(list, '--nginx-class', '--nginx-snippets', '-o', 'json');
    expect(JSON.parse(out)).toMatchObject({ total: 6, movable: 5 });
  });

  it('only succeeds if there are Ingresses, all input is readable, and no global protection is lost', async () => {
    const codeOf = async (text: string) => (await migrate(text)).code;
    expect(await codeOf(manifest(plain, configMap({ hsts: 'false' })))).toBe(0);
    expect(await codeOf(manifest(configMap({})))).toBe(1);
    expect(await codeOf(`${manifest(plain)}\n---\n[`)).toBe(1);
    expect(await codeOf(manifest(plain, configMap({ 'http-snippet': 'deny all;' })))).toBe(1);
    expect(
      (
        await migrate(
          manifest(plain, configMap({ 'enable-modsecurity': 'true', 'modsecurity-snippet': 'SecRuleEngine On' })),
        )
      ).out,
    ).toContain('1 of 1 ');
  });

  it('names global options that the gateway has not been given', async () => {
    const { code, out } = await migrate(
      manifest(plain, configMap({ 'block-cidrs': '10.0.0.0/8' })),
      '--nginx-config={}',
    );
    expect([code, out]).toEqual([1, expect.stringContaining('`nginxClass.config` lacks block-cidrs')]);
  });
});

describe('easegress migrate nginx --configmap', () => {
  it('prints values, and a verdict for every option', async () => {
    const config = { 'proxy-body-size': '8m', 'add-headers': 'edge/headers', 'use-forwarded-headers': 'false' };
    const data = {
      ...config,
      'allow-snippet-annotations': 'true',
      'use-proxy-protocol': 'true',
      'proxy-real-ip-cidr': '10.0.0.0/8, fd00::/8',
      'ssl-protocols': 'TLSv1.3',
      'keep-alive': 620,
      'worker-processes': '4',
      'use-gizp': 'true',
    };
    const { code, out, err } = await migrate(manifest(configMap({ ...data, 'a\nb: c': 'd' }, 'any')), '--configmap');
    expect(load(out)).toEqual({
      nginxClass: { enabled: true, config },
      metrics: { nginxNames: true },
      nginxSnippets: true,
      references: { configMaps: true },
      proxy: {
        proxyProtocolFrom: ['10.0.0.0/8', 'fd00::/8'],
        ports: [
          { name: 'http', port: 80, keepAliveTimeout: '620s' },
          { name: 'https', port: 443, https: true, keepAliveTimeout: '620s', tls: { minVersion: 'TLSv1.3' } },
        ],
      },
    });
    for (const option of Object.keys(data)) expect(out).toContain(`#   ${option}: `);
    expect([code, err]).toEqual([0, expect.stringContaining('the nearest is `use-gzip`')]);
  });

  it('leaves out cipher suites that do not exist here', async () => {
    const { code, out } = await migrate(
      manifest(configMap({ 'ssl-ciphers': 'ECDHE-RSA-AES128-GCM-SHA256:RC4-MD5' })),
      '--configmap',
    );
    expect([code, out]).toEqual([
      0,
      expect.stringMatching(/without RC4-MD5.*ciphers:\s+- ECDHE-RSA-AES128-GCM-SHA256\n$/s),
    ]);
  });

  it.each([
    ['http-snippet', 'deny all;'],
    ['server-snippet', 'access_by_lua_file a.lua;'],
    ['location-snippet', 'access_by_lua_file a.lua;'],
    ['forwarded-for-header', 'CF-Connecting-IP'],
    ['ssl-ciphers', 'HIGH:!AES128'],
    ['block-user-agents', '~^(?!Mozilla)'],
    ['whitelist-source-range', 'office'],
  ])('fails for %s: %s', async (option, value) => {
    const { code, err } = await migrate(manifest(configMap({ [option]: value })), '--configmap');
    expect([code, err]).toEqual([1, expect.stringContaining(`error: PROTECTION NOT CARRIED OVER: ${option}: `)]);
  });
});

describe('easegress validate with --nginx-class', () => {
  it('shows verdicts without counting them as warnings', async () => {
    const { out } = await runCommand(validate, ['-f', '-', '--nginx-class'], manifest(plain));
    expect(out).toMatch(/proxy-body-size works.* 0 warnings/s);
    expect(out).not.toContain('not served here');
  });

  it('refuses options that would have no effect', async () => {
    const flags = ['-f', '-', '--nginx-config={"hsts":false,"block-cidr":"10.0.0.0/8"}'];
    await expect(runCommand(validate, flags)).rejects.toThrow(', not block-cidr;');
  });
});

it('turns the options for OpenTelemetry into values', () => {
  const configured = {
    'enable-opentelemetry': 'true',
    'otlp-collector-host': 'otel.ops',
    'otel-sampler': 'TraceIdRatioBased',
  };
  expect(chartValues(configured).values).toMatchObject({
    nginxClass: { config: { 'enable-opentelemetry': 'true' } },
    proxy: { tracing: { endpoint: 'http://otel.ops:4317', protocol: 'grpc', routes: 'selected', sampleRate: 0.01 } },
  });
});

it.each([
  [{}, 'realIpFrom', []],
  [{ 'use-proxy-protocol': 'true' }, 'proxyProtocolFrom', ['use-proxy-protocol']],
  [{ 'use-forwarded-headers': 'true' }, 'trustedPeers', ['use-forwarded-headers']],
])('gives `enable-real-ip` with %j no more trust than it had', (more, list, differing) => {
  const { values, options, config } = chartValues({
    'enable-real-ip': 'true',
    'compute-full-forwarded-for': 'true',
    'proxy-real-ip-cidr': '10.0.0.0/8',
    ...more,
  });
  expect(values['proxy']).toEqual({ [list]: ['10.0.0.0/8'] });
  expect('compute-full-forwarded-for' in config).toBe(list === 'trustedPeers');
  expect(options.filter(({ verdict }) => verdict === 'differs').map(({ option }) => option)).toEqual(differing);
});

it('reports the TCP ports that would disappear', async () => {
  const external = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'db' },
    spec: { type: 'ExternalName', externalName: 'db.test' },
  };
  const objects = [
    configMap({ 'stream-snippet': 'server { listen 22; }' }),
    configMap({ 5432: 'default/db:5432' }, 'tcp-services'),
    external,
  ];
  const { code, err } = await migrate(manifest(...objects), '--configmap');
  expect([code, err]).toEqual([1, expect.stringMatching(/stream-snippet.*not served.*\n.*5432.*ExternalName/)]);
});
