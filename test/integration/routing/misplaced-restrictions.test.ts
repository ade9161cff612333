// A restriction that stands in the wrong place of a file, or lacks its other half, closes its paths. Harmless keys in the
// same places close nothing. Each row has a host of its own, which replaces HOST.

import { afterAll, expect, it } from 'vitest';
import { globalFilter, keyCheck, ourClass } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, proxying } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

type Fields = Readonly<Record<string, unknown>>;

const [port, securePort] = [await reservePort(), await reservePort()];
const origin = await startEchoUpstream('origin');

const nginx = (fields: Fields) =>
  Object.fromEntries(Object.entries(fields).map(([key, value]) => [`nginx.ingress.kubernetes.io/${key}`, value]));
const office = nginx({ 'allowlist-source-range': '192.0.2.0/24' });
const login = { 'easegress.ingress.kubernetes.io/filters': 'Filter/key' };

const site = ({ metadata = {}, spec = {}, beside = {} }: Record<string, Fields>, path = '/'): Fields => ({
  ...ingress('HOST', { rules: [hostRule('HOST', { [path]: 'app' })], ...spec }, metadata),
  ...beside,
});
const annotated = (annotations: Fields, spec: Fields = {}) => site({ metadata: { annotations }, spec });
const server = (metadata: Fields, beside: Fields = {}): Fields => ({
  ...object('HTTPServer', 'HOST', { port, rules: [{ host: 'HOST', paths: [{ backend: 'app' }] }] }),
  metadata: { name: 'HOST', ...metadata },
  ...beside,
});
const route = (metadata: Fields): Fields => ({
  apiVersion: 'gateway.networking.k8s.io/v1',
  kind: 'HTTPRoute',
  metadata: { name: 'HOST', ...metadata },
  spec: { parentRefs: [{ name: 'edge' }], hostnames: ['HOST'], rules: [{ backendRefs: [{ name: 'app', port: 80 }] }] },
});
const exported = { uid: '7', resourceVersion: '9', generation: 2, finalizers: ['a.io/keep'], managedFields: [] };
const ofNginx = { ingressClassName: 'nginx' };
const certificates = nginx({ 'auth-tls-verify-client': 'on' });
const commonName = nginx({ 'auth-tls-match-cn': 'CN=ada' });
const toPipeline = (name: string) => {
  const backend = { resource: { apiGroup: 'easegress.megaease.com', kind: 'Pipeline', name } };
  return { rules: [{ host: 'HOST', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }] };
};
const withCa = site({ metadata: { name: 'HOST-ca', annotations: nginx({ 'auth-tls-secret': 'ca' }) } }, '/other');

/** The last column has the codes of the errors and warnings about the file and its first object. */
const rows: [title: string, objects: Fields[], status: number, codes: string][] = [
  ['an allow list in `metadata`', [site({ metadata: office })], 503, 'UnknownField ForeignProtection'],
  ['the same in the class nginx', [site({ metadata: office, spec: ofNginx })], 503, 'UnknownField ForeignProtection'],
  ['a login in `metadata`', [site({ metadata: login })], 503, 'UnknownField ForeignProtection'],
  ['`annotation`', [site({ metadata: { annotation: office } })], 503, 'UnknownField ForeignProtection'],
  [
    '`annotations` beside `metadata`',
    [site({ beside: { annotations: office } })],
    503,
    'UnknownField ForeignProtection',
  ],
  ['`annotations` in `spec`', [site({ spec: { annotations: office } })], 503, 'UnknownField ForeignProtection'],
  [
    '`annotations` in `labels`',
    [site({ metadata: { labels: { annotations: office } } })],
    503,
    'AmbiguousYaml ForeignProtection',
  ],
  ['`annotations` as a list', [site({ metadata: { annotations: [office] as never } })], 503, 'ForeignProtection'],
  [
    'an allow list as a list',
    [annotated(nginx({ 'allowlist-source-range': ['192.0.2.1'] }))],
    503,
    'AmbiguousYaml ForeignProtection',
  ],
  ['an allow list in the `metadata` of an HTTPRoute', [route(office)], 503, 'UnknownField ForeignProtection'],
  [
    '`ipFilter` in `metadata`',
    [server({ ipFilter: { blockByDefault: true } })],
    503,
    'UnknownProtectingField InvalidField',
  ],
  [
    '`ipFilter` beside `metadata`',
    [server({}, { ipFilter: { blockByDefault: true } })],
    503,
    'UnknownProtectingField InvalidField',
  ],
  ['a timeout in `metadata`', [site({ metadata: nginx({ 'proxy-read-timeout': '9' }) })], 200, 'UnknownField'],
  [
    'a list of all addresses in `metadata`',
    [site({ metadata: nginx({ 'allowlist-source-range': '0.0.0.0/0' }) })],
    200,
    'UnknownField',
  ],
  [
    'an anchor for annotations',
    [site({ metadata: { annotations: office }, beside: { shared: office } })],
    403,
    'UnknownField',
  ],
  ['a rate limit in `metadata`', [site({ metadata: nginx({ 'limit-rps': '10' }) })], 200, 'UnknownField'],
  ['a chain length in `metadata`', [site({ metadata: nginx({ 'auth-tls-verify-depth': '2' }) })], 200, 'UnknownField'],
  [
    'optional certificates in `metadata`',
    [site({ metadata: nginx({ 'auth-tls-verify-client': 'optional' }) })],
    200,
    'UnknownField',
  ],
  ['required certificates in `metadata`', [site({ metadata: certificates })], 503, 'UnknownField ForeignProtection'],
  [
    'the older name of a working allow list in `metadata`',
    [site({ metadata: { annotations: office, ...nginx({ 'whitelist-source-range': '192.0.2.0/24' }) } })],
    403,
    'UnknownField',
  ],
  ['an exported Ingress', [site({ metadata: exported, beside: { status: { loadBalancer: {} } } })], 200, ''],
  ['a copy of `rules` in `metadata`', [server({ rules: [] })], 200, 'UnknownField'],
  ['an exported HTTPServer', [server(exported)], 200, ''],
  ['`auth-secret` alone', [annotated(nginx({ 'auth-secret': 'staff' }))], 503, 'InvalidAnnotation'],
  [
    '`auth-secret` alone in the class nginx',
    [annotated(nginx({ 'auth-secret': 'staff' }), ofNginx)],
    200,
    'AnnotationNotApplied',
  ],
  ['`auth-secret` beside another login', [annotated({ ...nginx({ 'auth-secret': 'staff' }), ...login })], 400, ''],
  [
    '`auth-secret` before a Pipeline with a login',
    [annotated(nginx({ 'auth-secret': 'staff' }), toPipeline('locked'))],
    400,
    '',
  ],
  [
    '`auth-secret` before an open Pipeline',
    [annotated(nginx({ 'auth-secret': 'staff' }), toPipeline('app'))],
    503,
    'InvalidAnnotation',
  ],
  ['a name to match without a CA', [annotated(commonName)], 503, 'InvalidAnnotation'],
  [
    'a name to match while certificates are off',
    [annotated({ ...commonName, ...nginx({ 'auth-tls-verify-client': 'off' }) })],
    200,
    '',
  ],
  ['`auth-realm` alone', [annotated(nginx({ 'auth-realm': 'Staff' }))], 200, ''],
  ['certificates without a CA', [annotated(certificates)], 503, 'InvalidAnnotation'],
  ['certificates without a CA in the class nginx', [annotated(certificates, ofNginx)], 200, 'AnnotationNotApplied'],
  ['optional certificates without a CA', [annotated(nginx({ 'auth-tls-verify-client': 'optional' }))], 200, ''],
  ['certificates with the CA of another Ingress', [annotated(certificates), withCa], 400, ''],
];

const ca = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'ca' },
  stringData: { 'ca.crt': testAuthority('clients').ca },
};
const world = await startWorld({
  operatorFlags: { 'ingress-ports': `${port},${securePort}`, 'nginx-class': 'nginx' },
  manifests: {
    'common.yaml': manifest(
      ...service('app', origin.port),
      object('Filter', 'key', keyCheck),
      proxying('app', origin.port),
      pipeline('locked', [
        { name: 'key', ...keyCheck },
        { name: 'page', kind: 'ResponseBuilder', template: 'body: a' },
      ]),
      ca,
      {
        apiVersion: 'gateway.networking.k8s.io/v1',
        kind: 'Gateway',
        metadata: { name: 'edge' },
        spec: { gatewayClassName: 'easegress', listeners: [{ name: 'http', port, protocol: 'HTTP' }] },
      },
    ),
    ...Object.fromEntries(
      rows.map(([, objects], at) => [`${at}.yaml`, manifest(...objects).replaceAll('HOST', `row${at}`)]),
    ),
  },
});
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  await origin[Symbol.asyncDispose]();
});

it.each(rows.map((row, at) => [row[0], row, at] as const))('%s', async (_, [, [first], status, codes], at) => {
  const found = [
    ...world.fileFindings(`${at}.yaml`),
    ...world.status(`${String(first?.['kind'])} row${at}`).diagnostics,
  ];
  expect({
    status: (await world.get(port, '/', `row${at}`)).status,
    codes: found.flatMap(({ severity, code }) => (severity === 'info' ? [] : code)).join(' '),
  }).toEqual({ status, codes });
});

it('closes an Ingress when an edit misindents its allow list, and serves it again after the repair', async () => {
  const statusWith = async (metadata: Fields) => {
    await world.write('edit.yaml', manifest(site({ metadata })).replaceAll('HOST', 'edit'));
    return (await world.get(port, '/', 'edit')).status;
  };
  expect([await statusWith({}), await statusWith(office), await statusWith({ annotations: office })]).toEqual([
    200, 503, 403,
  ]);
});

it('does not open a port on all addresses if its `address` stands beside `spec`', async () => {
  const written = { ...object('HTTPServer', 'local', { port: await reservePort() }), address: '127.0.0.1' };
  await world.write('local.yaml', manifest(written));
  expect(world.fileFindings('local.yaml').map(({ code }) => code)).toEqual(['UnknownProtectingField']);
  expect(world.control.compiler.object('HTTPServer/default/local')).toBeUndefined();
});

it('closes the routes of a GlobalFilter whose filters stand beside `spec`', async () => {
  const { spec: _, ...head } = globalFilter('login', []);
  const beforePipeline = { filters: [{ name: 'key', ...keyCheck }] };
  const written = { ...head, spec: { targetRefs: [ourClass] }, beforePipeline };
  await world.write('class.yaml', manifest(written, site({})).replaceAll('HOST', 'covered'));
  expect((await world.get(port, '/', 'covered')).status).toBe(503);
  await world.remove('class.yaml');
});
