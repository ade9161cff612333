// Compiles the objects of a host that teams share, and asks the proxy's router and certificate table what clients get.

import { describe, expect, it } from 'vitest';
import { explain } from '#proxy/runtime/explain/explain.ts';
import { createAuthority, issueServer } from '#proxy/common/primitives/crypto/certificate.ts';
import { listenerOf, scopeOfUnit } from '#proxy/common/contract/units/names.ts';
import { orderInRound, shardCount, shardOf } from '#operator/compile/tenancy/record.ts';
import { createCompiler, readDocument } from '#test/support/extensions.ts';
import { gatewayApiObject } from '#test/support/fixtures/envoy-manifests.ts';
import { service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { validFor } from '#test/support/fixtures/tls.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { fc } from '#test/support/property.ts';
import { noNginxClass } from '../nginx/annotations/options.ts';
import { ingressOfFiles } from './options.ts';

const host = 'api.test';
const teams = ['platform', 'blog', 'shop'] as const;
type Team = (typeof teams)[number];

const authority = createAuthority('teams', validFor(365));
const pairs = {
  valid: issueServer(authority, 'teams', [host, '*.first.test'], validFor(90)),
  expired: issueServer(authority, 'teams', [host], validFor(-1)),
  mismatched: issueServer(authority, 'teams', ['other.test'], validFor(90)),
};
const settings = {
  none: {},
  clients: { 'auth-tls-secret': 'clients' },
  snippet: { 'server-snippet': 'location /internal { deny all; }' },
  ciphers: { 'ssl-ciphers': 'ECDHE-RSA-AES128-GCM-SHA256' },
  alias: { 'server-alias': 'alias.test' },
  www: { 'from-to-www-redirect': 'true' },
  moved: { 'permanent-redirect': 'https://new.test' },
};

interface Site {
  /** `carried`: the valid certificate, which the Ingress lists for another host first. */
  readonly certificate?: keyof typeof pairs | 'missing' | 'carried' | undefined;
  readonly setting?: keyof typeof settings;
  /** The value of our annotation `ignore`. */
  readonly ignore?: string;
}

const objectsOf = (...documents: readonly object[]) => documents.flatMap((one) => readDocument(one, '').objects);
const inNamespace = (namespace: string, document: object, more = {}) => ({
  ...document,
  metadata: { ...(document as { metadata: object }).metadata, namespace, ...more },
});
const secretsOf = (team: string) => [
  ...Object.entries(pairs).map(([name, pair]) => inNamespace(team, tlsSecret(name, pair))),
  {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'clients', namespace: team },
    stringData: { 'ca.crt': authority.certificate },
  },
];
const anyIngress = { group: 'networking.k8s.io', kind: 'Ingress' };
const anyRoute = { group: 'gateway.networking.k8s.io', kind: 'HTTPRoute' };
const grant = {
  from: teams.flatMap((namespace) => [
    { ...anyIngress, namespace },
    { ...anyRoute, namespace },
  ]),
  to: [anyIngress],
};
const listeners = [
  { name: 'http', port: ingressOfFiles.http, protocol: 'HTTP', allowedRoutes: { namespaces: { from: 'All' } } },
];
const surroundings = objectsOf(
  ...teams.flatMap((team) => [...service('app', 80, { namespace: team }), ...secretsOf(team)]),
  gatewayApiObject('ReferenceGrant', 'guests', grant, { namespace: 'platform' }),
  gatewayApiObject('Gateway', 'web', { gatewayClassName: 'easegress', listeners }, { namespace: 'platform' }),
);
const entries = [host, `www.${host}`, 'alias.test'].map((area) => ({
  area,
  holder: { kind: 'Ingress', namespace: 'platform', name: 'web' },
  order: orderInRound(1, ''),
}));
const hostRecord = Array.from({ length: shardCount }, (_, shard) => ({
  hosts: entries.filter(({ area }) => shardOf(area) === shard),
  full: [],
}));

/** Under `strict`, the record says that `platform` holds the host. Each object is newer than those before it. */
function sharedHost(tenancy: 'strict' | 'trusted', defaultCertificate?: string) {
  const compiler = createCompiler({
    portMode: 'files',
    tenancy,
    ...(tenancy === 'strict' && { hostRecord }),
    ...(defaultCertificate && { defaultCertificate }),
    ingress: { ...ingressOfFiles, alwaysOpen: true, nginx: { ...noNginxClass, className: 'nginx', snippets: true } },
  });
  compiler.update(surroundings.map((object) => ({ type: 'upsert', object })));
  let year = 2000;
  const create = (team: Team, document: object): void => {
    for (const object of objectsOf(inNamespace(team, document, { creationTimestamp: `${year++}-01-01T00:00:00Z` }))) {
      compiler.update([{ type: 'delete', key: `${object.kind}/${team}/web` }]);
      compiler.update([{ type: 'upsert', object }]);
    }
  };
  const ask = (scheme: 'http' | 'https', target: string, authorityName = host) => {
    const units = new Map(Array.from(compiler.units(), ([name, { unit }]) => [name, unit]));
    const question = { method: 'GET', authority: authorityName, target, scheme, headers: [], ip: '127.0.0.1' };
    const { status, rule, certificate } = explain(units, listenerOf(ingressOfFiles[scheme], ''), question);
    return { status, rule, certificate: certificate?.name ?? null };
  };
  return {
    ask,
    create,
    /** Deletes the team's Ingress, and creates it with the path `/TEAM`. */
    ingress(team: Team, { certificate, setting = 'none', ignore }: Site = {}): void {
      const spec: Record<string, unknown> = {};
      if (certificate !== undefined) spec['tls'] = [{ hosts: [host], secretName: certificate }];
      const document = nginxIngress('web', settings[setting], { host, paths: { [`/${team}`]: 'app' }, spec });
      if (certificate === 'carried') {
        const [rule] = (document['spec'] as { rules: object[] }).rules;
        const hosts = [`${team}.first.test`, host];
        Object.assign(document['spec'] as object, {
          rules: hosts.map((name) => ({ ...rule, host: name })),
          tls: [{ hosts, secretName: 'valid' }],
        });
      }
      const { annotations } = document['metadata'] as { annotations: Record<string, string> };
      if (ignore !== undefined) annotations['easegress.ingress.kubernetes.io/ignore'] = ignore;
      create(team, document);
    },
    /** The same for an HTTPRoute of `shop` with the path `/route`. */
    route(): void {
      const rules = [{ matches: [{ path: { value: '/route' } }], backendRefs: [{ name: 'app', port: 80 }] }];
      create(
        'shop',
        gatewayApiObject('HTTPRoute', 'web', {
          parentRefs: [{ name: 'web', namespace: 'platform' }],
          hostnames: [host],
          rules,
        }),
      );
    },
    certifier: () => scopeOfUnit(ask('https', '/').certificate ?? ''),
    tls: () => (compiler.units().get(`owner/Ingress/https/${host}`)?.unit.content as { tls?: object } | undefined)?.tls,
    findings: (key: string) =>
      (compiler.diagnostics().get(`${key}/web`) ?? []).filter(({ severity }) => severity !== 'info'),
  };
}

const site = fc.record({
  certificate: fc.constantFrom<Site['certificate']>(undefined, 'valid', 'carried', 'expired', 'mismatched', 'missing'),
  setting: fc.constantFrom(...(Object.keys(settings) as (keyof typeof settings)[])),
});
const sites = fc.record({ platform: site, blog: site, shop: site });
const protects = ({ setting = 'none' }: Site): boolean => ['clients', 'snippet'].includes(setting);
const objectNames = [...teams, 'route'] as const;
/** Every object in any order, and then some of them again. */
const history = fc
  .tuple(
    fc.shuffledSubarray([...objectNames], { minLength: 4 }),
    fc.array(fc.constantFrom(...objectNames), { maxLength: 3 }),
  )
  .map((parts) => parts.flat());

function played(
  tenancy: 'strict' | 'trusted',
  all: Record<Team, Site>,
  order: readonly (typeof objectNames)[number][],
) {
  const world = sharedHost(tenancy);
  for (const name of order) {
    if (name === 'route') world.route();
    else world.ingress(name, all[name]);
  }
  return world;
}

describe('a host with a recorded holder', () => {
  it('serves the same, in whatever order its objects are created, deleted and created again', async () => {
    const hostWide = (world: ReturnType<typeof sharedHost>, all: Record<Team, Site>) => ({
      certificate: world.ask('https', '/').certificate,
      // A path that redirects to another host does not go to HTTPS first.
      redirects: teams.map((name) => all[name].setting === 'moved' || world.ask('http', `/${name}`).status === 308),
      otherNames: ['alias.test', `www.${host}`].map((name) => world.ask('http', '/shop', name).rule),
      tls: world.tls(),
    });
    const paths = (world: ReturnType<typeof sharedHost>) => ({
      plain: objectNames.map((name) => world.ask('http', `/${name}`)),
      secure: teams.map((name) => world.ask('https', `/${name}`)),
      errors: teams.map((team) => world.findings(`Ingress/${team}`).some(({ severity }) => severity === 'error')),
    });
    await fc.assert(
      fc.property(sites, history, (all, order) => {
        const [shuffled, ordered] = [played('strict', all, order), played('strict', all, objectNames)];
        expect(hostWide(shuffled, all)).toEqual(hostWide(ordered, all));
        // A guest's protection closes the paths of newer objects, which has a test of its own.
        if (!protects(all.blog) && !protects(all.shop)) expect(paths(shuffled)).toEqual(paths(ordered));
      }),
      { numRuns: 50 },
    );
  });

  it('closes an older guest that the holder’s protection cannot cover, and names its paths', () => {
    const world = played('strict', { platform: { setting: 'clients' }, blog: {}, shop: {} }, [
      'route',
      'blog',
      'platform',
    ]);
    expect({ blog: world.ask('https', '/blog').status, route: world.ask('http', '/route').status }).toEqual({
      blog: 503,
      route: 503,
    });
    expect(world.findings('Ingress/blog')).toMatchObject([
      { code: 'ForeignProtection', message: expect.stringContaining('/blog') },
    ]);
  });

  it('lets no newer guest close the holder’s paths or set its TLS, and tells both', () => {
    const world = played('strict', { platform: {}, blog: { setting: 'clients' }, shop: {} }, ['platform', 'blog']);
    expect({ status: world.ask('https', '/platform').status, tls: world.tls() }).toEqual({
      status: null,
      tls: undefined,
    });
    expect(world.findings('Ingress/platform')).toMatchObject([{ code: 'AnnotationDiffers' }]);
    expect(world.findings('Ingress/blog').map(({ code }) => code)).toContain('ForeignProtection');
  });

  it.each([
    { setting: 'none', isPassed: true },
    { setting: 'snippet', isPassed: false },
  ] as const)('passes TLS through only for a holder whose paths are open: $setting', ({ setting, isPassed }) => {
    const world = sharedHost('strict');
    world.ingress('blog', { setting });
    world.create('platform', nginxIngress('web', { 'ssl-passthrough': 'true' }, { host }));
    expect('passthrough' in (world.tls() ?? {})).toBe(isPassed);
  });

  it('leaves the requests that no path matches to the holder', () => {
    const world = played('strict', { platform: { setting: 'moved' }, blog: { setting: 'clients' }, shop: {} }, [
      'blog',
      'platform',
    ]);
    expect(world.ask('http', '/unknown').rule).toBe(`rule/Ingress/platform/web/${host}`);
  });
});

describe.each(['strict', 'trusted'] as const)('a shared host under %s', (tenancy) => {
  it('has a valid certificate if any team names one, and tells whoever is left without a protection', async () => {
    await fc.assert(
      fc.property(sites, history, (all, order) => {
        const world = played(tenancy, all, order);
        const valid = teams.filter((team) => ['valid', 'carried'].includes(all[team].certificate ?? ''));
        if (valid.length > 0) expect(world.ask('https', '/').certificate).toMatch(/\/valid\/tls$/);
        const hasTls = teams.some((team) => all[team].certificate !== undefined);
        const guards = teams.filter((team) => protects(all[team]));
        for (const team of teams) {
          const reachesBackend = all[team].setting !== 'moved';
          const isPlain = hasTls && reachesBackend && world.ask('http', `/${team}`).status === null;
          const isUnguarded = guards.length > 0 && !guards.includes(team);
          const messages = world
            .findings(`Ingress/${team}`)
            .map(({ message }) => message)
            .join();
          const isClosed = world.ask('https', `/${team}`).status === 503;
          if (isPlain && !isClosed) expect(messages).toContain('not redirected to HTTPS');
          if (isUnguarded) expect(messages).toContain('does not reach other namespaces');
        }
        if (guards.length > 0) expect(world.findings('HTTPRoute/shop')).not.toEqual([]);
      }),
      { numRuns: 30 },
    );
  });

  it.each([
    { own: 'valid', standard: undefined, certifier: 'platform' },
    { own: 'carried', standard: undefined, certifier: 'platform' },
    { own: undefined, standard: undefined, certifier: 'blog' },
    { own: undefined, standard: 'shop/mismatched', certifier: 'blog' },
    { own: undefined, standard: 'shop/valid', certifier: 'shop' },
    { own: 'missing', standard: 'shop/valid', certifier: 'shop' },
    { own: 'mismatched', standard: 'shop/valid', certifier: 'blog' },
  ] as const)(
    'gets the certificate of $certifier if the holder’s is $own and the default is $standard',
    ({ own, standard, certifier }) => {
      const world = sharedHost(tenancy, standard);
      world.ingress('platform', { certificate: own });
      world.ingress('blog', { certificate: 'valid' });
      expect(world.certifier()).toBe(certifier);
    },
  );

  it.each(['clients', 'snippet'] as const)('closes what joins it after a guest’s protection: %s', (setting) => {
    const world = played(tenancy, { platform: {}, blog: { setting }, shop: {} }, ['platform', 'blog', 'shop', 'route']);
    const statuses = () =>
      Object.fromEntries(['platform', 'shop', 'route'].map((name) => [name, world.ask('http', `/${name}`).status]));
    expect(statuses()).toEqual({ platform: null, shop: 503, route: 503 });
    world.ingress('platform');
    expect(statuses()).toEqual({ platform: 503, shop: 503, route: 503 });
    expect(world.findings('Ingress/platform')).toMatchObject([{ code: 'ForeignProtection' }]);
    world.ingress('platform', { ignore: Object.keys(settings[setting]).join() });
    expect(statuses()).toEqual({ platform: null, shop: 503, route: 503 });
  });

  it('has no findings if the holder has the certificate and guests add paths', () => {
    const world = played(tenancy, { platform: { certificate: 'valid' }, blog: {}, shop: {} }, objectNames);
    const keys = [...teams.map((team) => `Ingress/${team}`), 'HTTPRoute/shop'];
    expect(keys.flatMap(world.findings)).toEqual([]);
    expect(teams.map((team) => world.ask('http', `/${team}`).status)).toEqual([308, 308, 308]);
  });
});
