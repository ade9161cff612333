import { describe, expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { createCompiler } from '#test/support/extensions.ts';

const own = 'easegress.megaease.com';
const pair = testAuthority('grants').server('shop.test');
const encoded = (pem: string): string => Buffer.from(pem).toString('base64');
const data = { 'tls.crt': encoded(pair.certificate), 'tls.key': encoded(pair.key) };

function world(...objects: readonly RawObject[]) {
  const compiler = createCompiler();
  const update = (...changed: RawObject[]) => compiler.update(changed.map((object) => ({ type: 'upsert', object })));
  update(...objects);
  return {
    update,
    remove: (...keys: string[]) => compiler.update(keys.map((key) => ({ type: 'delete', key }))),
    codes: (key: string) => (compiler.diagnostics().get(key) ?? []).map(({ code, path }) => `${code} ${path}`),
    content: (name: string) =>
      compiler.units().get(name)?.unit.content as Readonly<Record<string, unknown>> | undefined,
  };
}

function grant(from: object, to: object): RawObject {
  return rawObject('ReferenceGrant', 'g', { from: [from], to: [to] }, { namespace: 'shared' });
}

const secret = rawObject('Secret', 'tls', { type: 'kubernetes.io/tls', data }, { namespace: 'shared' });
const server = (change: object = {}): RawObject =>
  rawObject('HTTPServer', 'web', {
    port: 443,
    https: true,
    certificateRefs: [{ name: 'tls', namespace: 'shared' }],
    rules: [{ host: 'shop.test' }],
    ...change,
  });
const toSecret = { group: '', kind: 'Secret' };
const fromServer = { group: own, kind: 'HTTPServer', namespace: 'default' };
const unit = 'certificate/default/web/certificateRefs/shared/tls';
const owner = 'owner/HTTPServer/default/web';

describe('a certificate in a Secret', () => {
  it('is served for its own names if it is in the same namespace', () => {
    const { content, codes } = world(
      server({ certificateRefs: [{ name: 'tls' }] }),
      rawObject('Secret', 'tls', { type: 'kubernetes.io/tls', data }),
    );
    const name = 'certificate/default/web/certificateRefs/default/tls';
    expect(codes('HTTPServer/default/web')).toEqual([]);
    expect(content(name)).toMatchObject({ certificate: pair.certificate, names: ['shop.test'] });
    expect(content(owner)).toMatchObject({ certificates: [name] });
    expect(content('listener/default/*:443')).toMatchObject({ tls: { defaultCertificate: name } });
  });

  it('is served from another namespace while that grants it, and is removed as soon as the grant is revoked', () => {
    const { update, remove, content, codes } = world(server(), secret);
    expect(codes('HTTPServer/default/web')).toEqual(['CrossNamespaceReference spec.certificateRefs[0].namespace']);
    expect([content(unit), content(owner)?.['certificates']]).toEqual([undefined, []]);
    update(grant(fromServer, toSecret));
    expect(codes('HTTPServer/default/web')).toEqual([]);
    expect(content(unit)).toMatchObject({ certificate: pair.certificate });
    expect(remove('ReferenceGrant/shared/g').removes).toEqual([unit]);
    expect(content(owner)).toMatchObject({ certificates: [] });
  });

  it('is reported if it is missing, has the wrong type or does not match its key, and proxies keep the previous one', () => {
    const { update, remove, content, codes } = world(server(), secret, grant(fromServer, toSecret));
    const at = 'spec.certificateRefs[0]';
    const missing = { certificate: '', key: '', names: [], notBefore: 0, notAfter: 0 };
    remove('Secret/shared/tls');
    expect(codes('HTTPServer/default/web')).toEqual([`SecretNotFound ${at}`]);
    expect([content(unit), content(owner)?.['certificates']]).toEqual([missing, [unit]]);
    const other = encoded(testAuthority('other').server('shop.test').key);
    for (const spec of [
      { type: 'example.com/tls', data },
      { type: 'kubernetes.io/tls', data: { 'tls.crt': data['tls.crt'] } },
      { type: 'kubernetes.io/tls', data: { ...data, 'tls.key': other } },
      { type: 'kubernetes.io/tls', data: { ...data, 'tls.crt': 'AAAA' } },
    ]) {
      update(rawObject('Secret', 'tls', spec, { namespace: 'shared' }));
      expect(codes('HTTPServer/default/web')).toEqual([`SecretInvalid ${at}`]);
      expect(content(unit)).toEqual(missing);
    }
    update(secret);
    expect(codes('HTTPServer/default/web')).toEqual([]);
    expect(content(unit)).toMatchObject({ certificate: pair.certificate });
  });

  it('requires TLS', () => {
    const { codes } = world(server({ https: false }));
    expect(codes('HTTPServer/default/web')).toEqual(['InvalidField spec.certificateRefs']);
  });

  it.each([
    ['another kind', { ...fromServer, kind: 'Pipeline' }, toSecret],
    ['another group', { ...fromServer, group: '' }, toSecret],
    ['another namespace', { ...fromServer, namespace: 'default2' }, toSecret],
    ['another kind of object', fromServer, { group: '', kind: 'Service' }],
    ['another group of objects', fromServer, { group: own, kind: 'Secret' }],
    ['another name', fromServer, { ...toSecret, name: 'tls2' }],
  ])('is not covered by a grant for %s', (_title, from, to) => {
    const { codes } = world(server(), secret, grant(from, to));
    expect(codes('HTTPServer/default/web')).toEqual(['CrossNamespaceReference spec.certificateRefs[0].namespace']);
  });
});

describe('a Service of another namespace', () => {
  const proxy = { kind: 'Proxy', pools: [{ service: { name: 'api', port: 80, namespace: 'shared' } }] };
  const service = rawObject('Service', 'api', { ports: [{ port: 80 }] }, { namespace: 'shared' });
  const toService = { group: '', kind: 'Service', name: 'api' };
  const upstream = 'upstream/default/p/proxy/pools[0]';
  const endpoints = 'endpoints/shared/api/80';

  it('is reachable while that namespace grants it', () => {
    const { update, remove, content } = world(
      rawObject('Pipeline', 'p', { filters: [{ name: 'proxy', ...proxy }] }),
      service,
    );
    expect([content(upstream)?.['endpoints'], content(endpoints)]).toEqual([null, undefined]);
    update(grant({ ...fromServer, kind: 'Pipeline' }, toService));
    expect(content(upstream)).toMatchObject({ endpoints });
    expect(content(endpoints)).toBeDefined();
    remove('ReferenceGrant/shared/g');
    expect([content(upstream)?.['endpoints'], content(endpoints)]).toEqual([null, undefined]);
  });

  it('needs a grant for the object that refers to it, which may be a Filter', () => {
    const { update, codes } = world(
      rawObject('Pipeline', 'p', { filters: [{ name: 'proxy', filterRef: { name: 'f' } }] }),
      rawObject('Filter', 'f', proxy),
      service,
      grant({ ...fromServer, kind: 'Pipeline' }, toService),
    );
    expect(codes('Pipeline/default/p')).toHaveLength(1);
    update(grant({ ...fromServer, kind: 'Filter' }, toService));
    expect(codes('Pipeline/default/p')).toEqual([]);
  });
});

describe('an operator that watches only some namespaces', () => {
  it('reports that a referenced namespace is not watched, since no ReferenceGrant would help', () => {
    const compiler = createCompiler({ portMode: 'files', namespaces: ['default', 'team'] });
    compiler.update([{ type: 'upsert', object: server() }]);
    const messages = (compiler.diagnostics().get('HTTPServer/default/web') ?? []).map(({ message }) => message);
    expect(messages).toEqual([expect.stringContaining('add it to `watchNamespaces` in the values of the chart')]);
  });
});

describe('a Secret that a filter takes a value from', () => {
  it('is used from another namespace while that grants it', () => {
    const from = { valueFrom: { secretKeyRef: { name: 'tls', key: 'tls.crt', namespace: 'shared' } } };
    const pools = [{ servers: [{ url: 'https://a.test' }] }];
    const filters = [{ name: 'go', kind: 'Proxy', pools, mtls: { rootCertBase64: from } }];
    const { update, remove, content, codes } = world(rawObject('Pipeline', 'p', { filters }), secret);
    const at = 'spec.filters[0].mtls.rootCertBase64.valueFrom.secretKeyRef.namespace';
    expect(codes('Pipeline/default/p')).toEqual([`CrossNamespaceReference ${at}`]);
    expect(content('pipeline/default/p')).toBeUndefined();
    update(grant({ group: own, kind: 'Pipeline', namespace: 'default' }, toSecret));
    expect(codes('Pipeline/default/p')).toEqual([]);
    expect(content('upstream/default/p/go/pools[0]')).toMatchObject({ tls: { ca: pair.certificate } });
    remove('ReferenceGrant/shared/g');
    expect(content('pipeline/default/p')).toBeUndefined();
  });
});
