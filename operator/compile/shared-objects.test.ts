// A step of a route must read a narrow, derived value, never a whole shared object or a flag for the whole cluster. This
// test counts the steps of edits that concern no route, among few routes and among more.

import { describe, expect, it } from 'vitest';
import { createCompiler } from '#test/support/extensions.ts';
import { attaching, edge, globalFilter, keyCheck, ourClass } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, server } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml, rawObject } from '#test/support/fixtures/objects.ts';
import { readScenes } from '#test/support/fixtures/odd-edits.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { kinds } from '#operator/startup/extensions.ts';

type Fields = Record<string, unknown>;

const read = (...objects: Fields[]) => objectsFromYaml(manifest(...objects));
const authority = testAuthority('shared');
const wildcard = () => tlsSecret('wildcard', authority.server('*.apps.test'));
const allowedRoutes = { namespaces: { from: 'Selector', selector: { matchLabels: { edge: 'yes' } } } };
const listener = {
  name: 'web',
  port: 8443,
  protocol: 'HTTPS',
  tls: { certificateRefs: [{ name: 'wildcard' }] },
  allowedRoutes,
};
const app = { kind: 'Service', name: 'app' };
const appPort = { name: 'http', port: 80 };
const grant = (...names: string[]) => ({
  from: [{ group: 'gateway.networking.k8s.io', kind: 'HTTPRoute', namespace: 'default' }],
  to: names.map((name) => ({ group: '', kind: 'Service', name })),
});
const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ service: { name: 'app', port: 80 } }] };

/** What the routes cannot do without. */
const needed = [
  ...read(
    ...service('app', 1),
    ...service('far', 1, { namespace: 'far' }),
    wildcard(),
    object('Gateway', 'edge', { gatewayClassName: 'easegress', listeners: [listener] }),
    object('Filter', 'check', keyCheck),
    object('Pipeline', 'shared', { filters: [proxy] }),
  ).map((one) => (one.kind === 'Secret' ? { ...one, version: '1' } : one)),
  rawObject('Namespace', 'default', {}, { namespace: '', labels: { edge: 'yes' } }),
  rawObject('ReferenceGrant', 'far', grant('far'), { namespace: 'far' }),
];
/** What applies to all routes, if it exists. */
const optional = [
  ...read(
    object('IngressClass', 'easegress', { controller: ingressOfFiles.controller }),
    object('GatewayClass', 'easegress', { controllerName: ingressOfFiles.controller }),
    globalFilter('all', [ourClass, edge]),
    object('BackendPolicy', 'all', { targetRefs: [ourClass, edge, app], retry: {} }),
    object('BackendTLSPolicy', 'app', {
      targetRefs: [{ group: '', ...app }],
      validation: { hostname: 'app.test', caCertificateRefs: [{ group: '', kind: 'ConfigMap', name: 'ca' }] },
    }),
  ),
  rawObject('ConfigMap', 'ca', { data: { 'ca.crt': authority.ca } }, { version: '1' }),
];

function routes(n: number): RawObject[] {
  const site = (name: string, meta: Fields, more: Fields = {}) => {
    const host = `${name}${n}.apps.test`;
    const tls = [{ hosts: [host], secretName: 'wildcard' }];
    return ingress(`${name}${n}`, { tls, rules: [hostRule(host, { '/': 'app' })], ...more }, meta);
  };
  const backendRefs = [
    { name: 'app', port: 80 },
    { name: 'far', namespace: 'far', port: 80 },
  ];
  const filters = [
    { type: 'ExtensionRef', extensionRef: { group: 'easegress.megaease.com', kind: 'Filter', name: 'check' } },
  ];
  return read(
    site('plain', attaching('Filter/check'), { ingressClassName: 'easegress' }),
    site('nginx', {}, { ingressClassName: 'nginx' }),
    object('HTTPRoute', `route${n}`, {
      parentRefs: [{ name: 'edge', sectionName: 'web' }],
      hostnames: [`route${n}.apps.test`],
      rules: [{ backendRefs, filters }],
    }),
    object('Pipeline', `own${n}`, { filters: [{ name: 'check', filterRef: { name: 'check' } }, proxy] }),
    server(`server${n}`, 9080, [], {
      rules: [{ host: `server${n}.test`, paths: [{ path: '/a', backend: 'shared' }, { backend: `own${n}` }] }],
    }),
  );
}

/** Makes each edit among 2 and among 5 routes of each kind, undoes it, and returns the steps that ran more often. */
function world(shared: readonly RawObject[]) {
  const sizes = [2, 5].map((size) => {
    const steps: string[] = [];
    const nginx = { ...ingressOfFiles.nginx, className: 'nginx' };
    const compiler = createCompiler({
      portMode: 'files',
      ingress: { ...ingressOfFiles, nginx },
      trace: (step) => void steps.push(step.slice(0, step.indexOf(' '))),
    });
    const all = [...shared, ...Array.from({ length: size }, (_, n) => routes(n)).flat()];
    compiler.update(all.map((one) => ({ type: 'upsert', object: one })));
    return { compiler, steps };
  });
  const growing = (edited: RawObject): string[] => {
    const [few = [], many = []] = sizes.map(({ compiler, steps }) => {
      const before = compiler.object(keyOf(edited));
      steps.length = 0;
      compiler.update([{ type: 'upsert', object: edited }]);
      compiler.update([
        before === undefined ? { type: 'delete', key: keyOf(edited) } : { type: 'upsert', object: before },
      ]);
      return [...steps];
    });
    const count = (steps: string[], name: string) => steps.filter((step) => step === name).length;
    return [...new Set(many)].filter((name) => count(many, name) > count(few, name));
  };
  return { growing, compiler: sizes[1]?.compiler };
}

const samples = readScenes().flatMap(({ objects }) => objects);
const foreignSpec = {
  targetRefs: [{ group: 'gateway.networking.k8s.io', kind: 'HTTPRoute', name: 'none' }],
  basicAuth: {},
};

/** An object of the kind that no route uses. */
function unrelated(kind: string): RawObject {
  if (kind === 'BackendTLSPolicy')
    return { ...withSpec(kind, { targetRefs: [{ group: '', ...app, name: 'none' }] }), name: 'unrelated' };
  const sample = samples.findLast((one) => one.kind === kind) ?? rawObject(kind, '', foreignSpec);
  return { ...sample, name: 'unrelated' };
}

const allKinds = kinds.all.map(({ kind }) => kind);
const bare = world(needed);
const shared = [...needed, ...optional];
const full = world([...shared, ...allKinds.map(unrelated)]);

function withSpec(kind: string, fields: Fields): RawObject {
  const found = shared.find((one) => one.kind === kind) as RawObject;
  return { ...found, spec: { ...found.spec, ...fields }, ...(found.version && { version: '2' }) };
}

describe('the number of compile steps does not grow with the number of routes', () => {
  it('has routes that are served, and notices an edit that concerns all of them', () => {
    for (const { compiler } of [bare, full]) {
      const found = routes(0).flatMap((one) => compiler?.diagnostics().get(keyOf(one)) ?? []);
      expect(found.filter(({ severity }) => severity === 'error')).toEqual([]);
      const origins = [...(compiler?.units().values() ?? [])].flatMap(({ unit }) => unit.origins.map(keyOf));
      expect(origins).toEqual(expect.arrayContaining(routes(0).map(keyOf)));
    }
    expect(full.growing(withSpec('BackendPolicy', { connectTimeout: '3s' }))).not.toEqual([]);
  });

  it.each(allKinds)('for the first %s', (kind) => {
    expect(bare.growing(unrelated(kind))).toEqual([]);
  });

  it.each(allKinds)('for the labels and annotations of a %s', (kind) => {
    for (const one of [...shared, ...routes(0), unrelated(kind)].filter((each) => each.kind === kind)) {
      const labels = { ...one.labels, 'app.kubernetes.io/version': '2' };
      const annotations = { ...one.annotations, 'checksum/config': '2' };
      expect(full.growing({ ...one, labels, annotations, ...(one.version && { version: '2' }) })).toEqual([]);
    }
  });

  const idle = { name: 'idle', port: 8081, protocol: 'HTTP' };
  it.each<[string, RawObject]>([
    ['another port of a Service', withSpec('Service', { ports: [appPort, { name: 'metrics', port: 9000 }] })],
    ['new endpoints', withSpec('EndpointSlice', { endpoints: [{ addresses: ['127.0.0.2'] }] })],
    ['a renewed certificate', withSpec('Secret', read(wildcard())[0]?.spec ?? {})],
    ['another listener of a Gateway', withSpec('Gateway', { listeners: [listener, idle] })],
    ['another entry of a ConfigMap', withSpec('ConfigMap', { data: { 'ca.crt': authority.ca, note: 'x' } })],
    ['another Service in a ReferenceGrant', withSpec('ReferenceGrant', grant('far', 'other'))],
    ['the description of a GatewayClass', withSpec('GatewayClass', { description: 'x' })],
    [
      'the first annotation that protects a host',
      read(
        ingress(
          'x',
          { rules: [hostRule('x.test', { '/': 'app' })] },
          { annotations: { 'higress.io/auth-tls-secret': 'ca' } },
        ),
      )[0] as RawObject,
    ],
  ])('for %s', (_, edited) => {
    expect(full.growing(edited)).toEqual([]);
  });
});
