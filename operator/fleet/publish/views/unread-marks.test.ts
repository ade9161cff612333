// Unread inputs from compile to the units that a proxy runs. Each operator is a new compiler, as after a restart.

import { describe, expect, it } from 'vitest';
import { unreadPoliciesKey } from '#operator/compile/unread.ts';
import { compilerOptionsOf } from '#operator/startup/settings/compiler.ts';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { createCompiler } from '#operator/compile/compile.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import { placeholderOf, placeholdersIn } from '#proxy/common/contract/units/unread.ts';
import { UnitTable } from '#proxy/runtime/main/unit-table.ts';
import { UnreadUnits } from '#proxy/runtime/sources/unread/unread-units.ts';
import { isRejection, readUnit } from '#proxy/runtime/worker/read-unit.ts';
import { objectsFromYaml, rawObject } from '#test/support/fixtures/objects.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { Views } from './views.ts';

const flags = ['--files=.', '--nginx-class=true', '--tcp-services-configmap=default/it'];
const options = compilerOptionsOf(readOperatorSettings(flags, {}));

class Operator {
  readonly views = new Views();
  readonly compiler = createCompiler(options);

  constructor(objects: readonly RawObject[]) {
    this.put(...objects);
  }

  put(...objects: RawObject[]): this {
    this.views.update(this.compiler.update(objects.map((object) => ({ type: 'upsert', object }))));
    return this;
  }

  remove(key: string): this {
    this.views.update(this.compiler.update([{ type: 'delete', key }]));
    return this;
  }

  units(): AnyUnit[] {
    const view = this.views.of(['default']);
    const functions = [...this.views.all()].filter(({ unit }) => unit.kind === 'function');
    return [...[...view.names()].flatMap((name) => view.unit(name) ?? []), ...functions].map(({ unit }) => unit);
  }
}

class Proxy {
  private readonly table = new UnitTable();
  readonly unread = new UnreadUnits((name) => this.table.accepted.get(name));

  /** Takes the differences in the order of a session: live units, the change, and then removals of live units. */
  follow(operator: Operator): this {
    const { table, unread } = this;
    const units = operator.units();
    const { entries } = unread.asSent(table.sent());
    const news = units.filter(({ name, hash }) => entries[name] !== hash);
    const gone = Object.keys(entries).filter((name) => !units.some((unit) => unit.name === name));
    const isLive = (name: string): boolean => /^(endpoints|certificate)\//.test(name);
    const upserts = (live: boolean) => news.filter(({ name }) => isLive(name) === live) as WireUnit[];
    table.applyLive(table.lasting(unread.resolveLive({ upserts: upserts(true), removes: [] }), 0));
    table.apply(
      unread.resolve({ version: '', upserts: upserts(false), removes: gone.filter((one) => !isLive(one)) }),
      [],
    );
    table.applyLive(unread.resolveLive({ upserts: [], removes: gone.filter(isLive) }));
    for (const unit of table.accepted.values()) expect(isRejection(readUnit(unit)), unit.name).toBe(false);
    expect(placeholdersIn(this.running)).toEqual([]);
    return this;
  }

  get running(): Record<string, unknown> {
    const units = [...this.table.accepted.values()].filter(({ kind }) => kind !== 'stamps');
    return Object.fromEntries(units.map(({ name, content }) => [name, content]));
  }
}

const authority = testAuthority('unread');
const pair = authority.server('a.test');
const tls = { 'ca.crt': authority.ca, 'tls.crt': pair.certificate, 'tls.key': pair.key };
const users = 'ada:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=';
const secret = (stringData: object, name = 'it') => rawObject('Secret', name, { stringData }, { version: '1' });
const configMap = (data: object) => rawObject('ConfigMap', 'it', { data }, { version: '1' });
const unread = (object: RawObject, version = '1'): RawObject => ({ ...object, spec: {}, version, unread: true });
const from = (key: string, name = 'it', more = '') =>
  `{ valueFrom: { secretKeyRef: { name: ${name}, key: ${key}${more} } } }`;
const object = (kind: string, name: string, spec: string, metadata = '') =>
  objectsFromYaml(`{ kind: ${kind}, metadata: { name: ${name}, ${metadata} }, spec: ${spec} }`);

const slice = (ip: string) =>
  rawObject(
    'EndpointSlice',
    'web',
    { addressType: 'IPv4', endpoints: [{ addresses: [ip] }], ports: [{ name: 'http', port: 8080 }] },
    { labels: { 'kubernetes.io/service-name': 'web' } },
  );
const web = [...object('Service', 'web', '{ ports: [{ name: http, port: 80 }] }'), slice('10.0.0.1')];
const forward = '{ name: proxy, kind: Proxy, pools: [{ service: { name: web, port: 80 } }] }';
const login = (source = from('auth'), name = 'login') =>
  `{ name: ${name}, kind: Validator, basicAuth: { users: ${source} } }`;
const site = (...filters: string[]) => [
  ...web,
  ...object('HTTPServer', 'site', '{ port: 8000, rules: [{ paths: [{ backend: app }] }] }'),
  ...object('Pipeline', 'app', `{ filters: [${filters.join()}] }`),
];
const ingress = (annotations: Record<string, string>, spec = '') => {
  const all = Object.entries(annotations).map(([name, value]) => [`nginx.ingress.kubernetes.io/${name}`, value]);
  const path = '{ path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }';
  const rules = ['a.test', 'b.test'].map((host) => `{ host: ${host}, http: { paths: [${path}] } }`).join();
  const metadata = `annotations: ${JSON.stringify(Object.fromEntries(all))}`;
  return [...web, ...object('Ingress', 'shop', `{ ingressClassName: nginx, rules: [${rules}], ${spec} }`, metadata)];
};
const plain = '{ name: l, port: 8000, protocol: HTTP }';
const secure = '{ name: l, port: 8443, protocol: HTTPS, tls: { certificateRefs: [{ name: cert }] } }';
const rule = (path: string, name = path) =>
  `{ name: ${name}, matches: [{ path: { value: /${path} } }], backendRefs: [{ name: web, port: 80 }] }`;
const route = (...rules: string[]) =>
  object('HTTPRoute', 'shop', `{ parentRefs: [{ name: edge }], rules: [${rules.join()}] }`);
const gateway = (listener: string, spec = '') => [
  ...web,
  secret(tls, 'cert'),
  ...object('GatewayClass', 'ours', '{ controllerName: megaease.com/gateway-controller }'),
  ...object('Gateway', 'edge', `{ gatewayClassName: ours, listeners: [${listener}], ${spec} }`),
  ...route(rule('open'), rule('admin')),
];
const trust = object(
  'BackendTLSPolicy',
  'web',
  "{ targetRefs: [{ group: '', kind: Service, name: web }], validation: { hostname: a.test, caCertificateRefs: [{ group: '', kind: ConfigMap, name: it }] } }",
);
const consumer = (name: string, source = from('key', name)) => object('Consumer', name, `{ keys: [${source}] }`);
const template =
  "{ runtime: inline, source: { inline: 'export default () => new Response()' }, envFrom: [{ secretRef: { name: it, optional: true } }] }";
const provider = `{ name: p, providerType: openai, baseURL: 'https://p.test', apiKey: ${from('key')} }`;

/** Each place that takes content from a Secret or ConfigMap: that object, and the objects that use it. */
const uses: Record<string, readonly [RawObject, RawObject[]]> = {
  'a value of a filter': [secret({ auth: users }), site(login(), forward)],
  'a long value': [secret({ auth: `${users}\n#${'x'.repeat(70_000)}` }), site(login(), forward)],
  'rules of the firewall': [
    configMap({ rules: 'SecRule ARGS "@contains x" "id:1,deny"' }),
    site(
      `{ name: waf, kind: WAF, mode: block, customRules: { valueFrom: { configMapKeyRef: { name: it, key: rules } } } }`,
      forward,
    ),
  ],
  'TLS of a pool': [
    secret(tls),
    site(
      `{ name: p, kind: Proxy, mtls: { rootCertBase64: ${from('ca.crt')} }, pools: [{ servers: [{ url: 'https://b.test' }] }] }`,
    ),
  ],
  'the password of a health check': [
    secret({ word: 'sesame' }),
    site(
      forward.replace('port: 80 }', `port: 80 }, healthCheck: { uri: /, username: ada, password: ${from('word')} }`),
    ),
  ],
  'a key of a Consumer': [
    secret({ key: 'k' }),
    [...site('{ name: who, kind: ConsumerAuth }', forward), ...consumer('it')],
  ],
  'the keys of an AI gateway': [
    secret({ key: 'k' }),
    [
      ...site('{ name: ai, kind: AIGatewayProxy, providerName: p }'),
      ...object(
        'AIGatewayController',
        'ai',
        `{ providers: [${provider}], consumers: [{ name: c, keys: [${from('key')}] }] }`,
      ),
    ],
  ],
  'the files of a broker': [
    secret({ acl: 'topic read a' }),
    object('MQTTProxy', 'mqtt', `{ port: 1883, anonymous: true, aclFile: ${from('acl')} }`),
  ],
  'the environment of a function': [
    secret({ A: '1' }),
    [
      ...object('FunctionSpec', 'f', template),
      ...object(
        'ControllerRevision',
        'f-00001',
        `{ revision: 1, data: ${template} }`,
        'labels: { easegress.megaease.com/function: f }',
      ),
    ],
  ],
  'auth-secret': [secret({ auth: users }), ingress({ 'auth-type': 'basic', 'auth-secret': 'it' })],
  'auth-tls-secret': [
    secret(tls),
    [secret(tls, 'cert'), ...ingress({ 'auth-tls-secret': 'it' }, 'tls: [{ hosts: [a.test], secretName: cert }]')],
  ],
  'proxy-ssl-secret': [
    secret({ 'ca.crt': authority.ca }),
    ingress({ 'backend-protocol': 'HTTPS', 'proxy-ssl-secret': 'it', 'proxy-ssl-verify': 'on' }),
  ],
  'custom-headers': [configMap({ 'X-A': '1', 'X-B': '2' }), ingress({ 'custom-headers': 'it' })],
  'auth-proxy-set-headers': [
    configMap({ 'X-A': '1', 'X-B': '2' }),
    ingress({ 'auth-url': 'http://auth.test/', 'auth-proxy-set-headers': 'it' }),
  ],
  'tcp-services': [configMap({ 5432: 'default/web:80' }), web],
  "a Gateway's CA for clients": [
    configMap({ 'ca.crt': authority.ca }),
    gateway(
      secure,
      "tls: { frontend: { default: { validation: { caCertificateRefs: [{ group: '', kind: ConfigMap, name: it }] } } } }",
    ),
  ],
  'a BackendTLSPolicy': [configMap({ 'ca.crt': authority.ca }), [...gateway(plain), ...trust]],
  "a Gateway's client certificate": [
    secret(tls),
    [
      ...gateway(plain, 'tls: { backend: { clientCertificateRef: { name: it } } }'),
      ...trust,
      configMap({ 'ca.crt': authority.ca }),
    ],
  ],
};

const certificates: typeof uses = {
  'the certificate of an Ingress': [secret(tls), ingress({}, 'tls: [{ hosts: [a.test], secretName: it }]')],
  'a certificate that decides on redirects': [secret(tls), ingress({}, 'tls: [{ hosts: [c.test], secretName: it }]')],
  'the certificate of a Gateway': [secret(tls), gateway(secure.replace('cert }', 'it }'))],
  'the certificate of an HTTPServer': [
    secret(tls),
    object('HTTPServer', 'site', '{ port: 8443, https: true, certificateRefs: [{ name: it }] }'),
  ],
};

describe.each(Object.entries({ ...uses, ...certificates }))('%s that cannot be read', (name, [input, others]) => {
  const healthy = new Operator([input, ...others]);
  const { running } = new Proxy().follow(healthy);

  it('leaves a running proxy as it is, also over a second restart and once it is read', () => {
    expect(new Proxy().follow(new Operator(others)).running).not.toEqual(running);
    const proxy = new Proxy().follow(healthy);
    const restarted = new Operator([unread(input), ...others]);
    expect(proxy.follow(restarted).running).toMatchObject(running);
    expect(proxy.follow(new Operator([unread(input), ...others])).running).toMatchObject(running);
    expect(proxy.unread.counts.closed).toBe(0);
    expect(proxy.follow(restarted.put(input)).running).toEqual(running);
    expect([proxy.unread.counts, restarted.views.marks.size]).toEqual([{ kept: 0, closed: 0 }, 0]);
  });

  it(name in uses ? 'is not kept once it is known to have changed' : 'is kept even if it has changed', () => {
    const changed = new Operator([unread(input, '2'), ...others]);
    const proxy = new Proxy().follow(healthy).follow(changed).follow(changed);
    // A broker keeps its connected clients.
    if (name === 'the files of a broker')
      expect(proxy.running['broker/default/mqtt']).toMatchObject({ service: { refusesNewClients: true } });
    else if (name in uses) expect(proxy.running).toEqual(new Proxy().follow(changed).running);
    else expect(proxy.running).toMatchObject(running);
    expect(proxy.follow(changed.put({ ...input, version: '2' })).running).toEqual(running);
  });

  // A new proxy cannot know which ports the entries of `tcp-services` would open.
  if (name === 'tcp-services') return;

  it.runIf(name in uses)('closes the edited objects for which alone it is unread, until it is read', () => {
    const edited = others.map((each) => ({ ...each, unreadInputs: [keyOf(input)] }));
    const operator = new Operator([input, ...others]).put(...edited);
    const proxy = new Proxy().follow(operator);
    expect(proxy.running).toEqual(new Proxy().follow(new Operator([unread(input), ...others])).running);
    expect(proxy.follow(operator.put(...others)).running).toEqual(running);
  });

  it('is lacking in a new proxy', () => {
    const operator = new Operator([unread(input), ...others]);
    expect(new Proxy().follow(operator).unread.counts.closed).toBeGreaterThan(0);
  });
});

it('closes an edited pipeline for which a Secret is unread, and keeps another pipeline with that Secret', () => {
  const second = object('Pipeline', 'second', `{ filters: [${login()}, ${forward}] }`);
  const server = object('HTTPServer', 'other', '{ port: 8001, rules: [{ paths: [{ backend: second }] }] }');
  const operator = new Operator([secret({ auth: users }), ...site(login(), forward), ...second, ...server]);
  const proxy = new Proxy().follow(operator);
  const edited = site(login(), forward.replace('port: 80 }', 'port: 80 }, timeout: 3s')).filter(
    ({ kind }) => kind === 'Pipeline',
  );
  proxy.follow(operator.put(...edited.map((each) => ({ ...each, unreadInputs: ['Secret/default/it'] }))));
  expect(Object.keys(proxy.running).filter((name) => name.startsWith('pipeline/'))).toEqual([
    'pipeline/default/second',
  ]);
});

describe('a pipeline with an unread Secret', () => {
  const [one, two] = [secret({ auth: users }), { ...secret({ auth: users }, 'two'), namespace: 'keys' }];
  const grant = object(
    'ReferenceGrant',
    'keys',
    "{ from: [{ group: easegress.megaease.com, kind: Pipeline, namespace: default }], to: [{ group: '', kind: Secret }] }",
    'namespace: keys',
  );
  const filters = [login(), login(from('auth', 'two', ', namespace: keys'), 'second'), forward];
  const objects = [one, two, ...grant, ...site(...filters)];

  it.each<[string, boolean, (operator: Operator) => unknown]>([
    ['nothing else has changed', true, () => {}],
    ['its endpoints have moved', true, (operator) => operator.put(slice('10.0.0.2'))],
    ['another of its Secrets has changed', false, (operator) => operator.put({ ...two, version: '2' })],
    ['a grant is gone', false, (operator) => operator.remove('ReferenceGrant/keys/keys')],
    ['it has lost a filter', false, (operator) => operator.put(...site(login(), forward))],
  ])('is kept if %s: %s', (_, isKept, change) => {
    const proxy = new Proxy().follow(new Operator(objects));
    const restarted = new Operator(objects.with(0, unread(one)));
    change(restarted);
    expect('pipeline/default/app' in proxy.follow(restarted).running).toBe(isKept);
    if (isKept) expect(proxy.running).toEqual(new Proxy().follow(restarted.put(one)).running);
  });

  it('is reported with the name of the Secret while it is closed', () => {
    const [rejection] = new Proxy().follow(new Operator(objects.with(0, unread(one)))).unread.rejections;
    expect(rejection?.diagnostics).toMatchObject([
      { code: 'InputUnread', object: { name: 'app' }, message: expect.stringContaining('Secret default/it') },
    ]);
  });

  it('cannot be imitated by text that looks like a placeholder', () => {
    const body = placeholderOf('Pipeline/default/app');
    const operator = new Operator(site(`{ name: m, kind: Mock, rules: [{ match: {}, code: 200, body: ${body} }] }`));
    expect(operator.put(unread(one), ...consumer('it')).views.marks.size).toBe(1);
  });
});

it('an Ingress that now names another, unread Secret does not keep the users of the first', () => {
  const named = (name: string) => ingress({ 'auth-type': 'basic', 'auth-secret': name });
  const other = secret({ auth: users }, 'other');
  const proxy = new Proxy().follow(new Operator([secret({ auth: users }), other, ...named('it')]));
  expect(JSON.stringify(proxy.follow(new Operator([unread(other), ...named('other')])).running)).not.toContain('ada');
});

it('Consumers are kept or closed singly', () => {
  const names = Array.from({ length: 100 }, (_, n) => `c${n}`);
  const others = [...site('{ name: who, kind: ConsumerAuth }', forward), ...names.flatMap((name) => consumer(name))];
  const secrets = names.map((name) => secret({ key: name }, name));
  const proxy = new Proxy().follow(new Operator([...secrets, ...others]));
  proxy.follow(new Operator([...secrets.map((one, n) => unread(one, n === 7 ? '2' : '1')), ...others]));
  const all = Object.values(proxy.running).flatMap((unit) => (unit as { consumers?: { keys: [] }[] }).consumers ?? []);
  expect([all.length, all.filter(({ keys }) => keys.length === 0)]).toMatchObject([100, [{ name: 'c7' }]]);
});

it('only the Consumer whose key is unread says so', () => {
  const { compiler } = new Operator([
    unread(secret({ key: 'a' }, 'a')),
    secret({ key: 'b' }, 'b'),
    ...consumer('a'),
    ...consumer('b'),
  ]);
  expect([...compiler.diagnostics().values()].flat()).toMatchObject([
    { code: 'InputUnread', object: { name: 'a' }, message: expect.stringContaining('Secret default/a') },
  ]);
});

describe('while the policies of another controller are not listed', () => {
  const kind = 'SecurityPolicy.gateway.envoyproxy.io';
  const policy = object(
    kind,
    'login',
    '{ targetRefs: [{ kind: HTTPRoute, name: shop, sectionName: admin }], jwt: {} }',
  );
  const lists = (isOverdue: boolean) =>
    rawObject(unreadPoliciesKey.kind, unreadPoliciesKey.name, { kinds: [kind], isOverdue }, { namespace: '' });
  const openPaths = ({ running }: Proxy): string[] =>
    Object.values(running)
      .flatMap((unit) => (unit as { paths?: { pathPrefix: string; pipeline: string | null }[] }).paths ?? [])
      .flatMap(({ pathPrefix, pipeline }) => (pipeline === null ? [] : pathPrefix));

  it('open routes stay open and closed ones closed, and new ones wait until the lists are overdue', () => {
    const proxy = new Proxy().follow(new Operator([...gateway(plain), ...policy]));
    const before = proxy.running;
    expect(openPaths(proxy)).toEqual(['/open']);
    const restarted = new Operator([...gateway(plain), lists(false)]);
    expect([openPaths(proxy.follow(restarted)), Object.keys(proxy.running)]).toMatchObject([
      ['/open'],
      expect.arrayContaining(Object.keys(before)),
    ]);
    restarted.put(...route(rule('open'), rule('admin'), rule('new')));
    expect([openPaths(proxy.follow(restarted)), proxy.unread.counts.closed]).toEqual([['/open'], 1]);
    expect(openPaths(proxy.follow(restarted.put(lists(true))))).toEqual(['/open', '/new']);
    expect(proxy.unread.counts.closed).toBe(0);
    // The list is empty: the policy was deleted meanwhile.
    expect(openPaths(proxy.follow(restarted.remove(keyOf(unreadPoliciesKey))))).toEqual(['/open', '/admin', '/new']);
    expect(restarted.views.marks.size).toBe(0);
  });

  it('a new proxy opens nothing until the lists are overdue', () => {
    const operator = new Operator([...gateway(plain), lists(false)]);
    const proxy = new Proxy().follow(operator);
    expect([openPaths(proxy), proxy.unread.rejections[0]?.diagnostics[0]?.message]).toEqual([
      [],
      expect.stringContaining(kind),
    ]);
    expect(openPaths(proxy.follow(operator.put(lists(true))))).toEqual(['/open', '/admin']);
  });

  it('a closed TCP route stays closed', () => {
    const tcp = object(
      'TCPRoute',
      'db',
      '{ parentRefs: [{ name: edge }], rules: [{ backendRefs: [{ name: web, port: 80 }] }] }',
    );
    const objects = [...gateway('{ name: l, port: 5432, protocol: TCP }'), ...tcp];
    const closing = object(kind, 'login', '{ targetRefs: [{ kind: TCPRoute, name: db }], authorization: {} }');
    const isOpen = ({ running }: Proxy): boolean => JSON.stringify(running).includes('"backends":[{');
    const proxy = new Proxy().follow(new Operator([...objects, ...closing]));
    expect(isOpen(proxy.follow(new Operator([...objects, lists(true)])))).toBe(false);
    proxy.follow(new Operator(objects));
    expect(isOpen(proxy.follow(new Operator([...objects, lists(false)])))).toBe(true);
  });
});
