import { describe, expect, it } from 'vitest';
import { nginxPrefix } from '../nginx/annotations/catalogue.ts';
import { noNginxClass } from '../nginx/annotations/options.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { base64 } from '#test/support/fixtures/tls-manifests.ts';
import { ingressClaims } from './claims.ts';
import { ingressOfFiles, type IngressOptions } from './options.ts';
import { parseObject, createCompiler } from '#test/support/extensions.ts';

const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 's', port: { number: 80 } } } }];

/** A smaller `age` means an older object. */
function ingress(namespace: string, age: number, hosts: readonly string[], tls: readonly object[]) {
  const rules = hosts.map((host) => ({ host, http: { paths } }));
  const createdAt = `2026-01-0${age}T00:00:00Z`;
  return rawObject('Ingress', `${namespace}-web`, { rules, tls }, { namespace, createdAt });
}

function secret(namespace: string, ...names: string[]) {
  const { certificate, key } = testAuthority(namespace).server(...names);
  const data = { 'tls.crt': base64(certificate), 'tls.key': base64(key) };
  return rawObject('Secret', `${namespace}-tls`, { type: 'kubernetes.io/tls', data }, { namespace });
}

function compiled(...objects: readonly ReturnType<typeof rawObject>[]) {
  return compiledWith({}, ...objects);
}

function compiledWith(
  { defaultCertificate, ...options }: Partial<IngressOptions> & { defaultCertificate?: string },
  ...objects: readonly ReturnType<typeof rawObject>[]
) {
  const compiler = createCompiler({
    portMode: 'files',
    ...(defaultCertificate && { defaultCertificate }),
    ingress: { ...ingressOfFiles, ...options },
  });
  compiler.update(objects.map((object) => ({ type: 'upsert', object }) as const));
  const content = (name: string) => compiler.units().get(name)?.unit.content;
  return {
    messages: (namespace: string, name = `${namespace}-web`) =>
      (compiler.diagnostics().get(`Ingress/${namespace}/${name}`) ?? [])
        .filter(({ code }) => code === 'HostConflict')
        .map(({ path, message }) => `${path}: ${message}`),
    mismatches: (namespace: string) =>
      (compiler.diagnostics().get(`Ingress/${namespace}/${namespace}-web`) ?? [])
        .filter(({ code }) => code === 'CertificateNameMismatch')
        .map(({ path, message }) => `${path}: ${message}`),
    names: (namespace: string) =>
      (content(`certificate/${namespace}/${namespace}-tls/tls`) as { names: string[] } | undefined)?.names,
    rules: (host: string) => (content(`owner/Ingress/http/${host}`) as { rules: string[] }).rules,
  };
}

describe('a host of the class nginx that `tls` does not list', () => {
  const nginx = { ...noNginxClass, className: 'nginx', classless: true };
  const hosts = ['a.io', 'shop.a.io', 'b.io'];
  const web = {
    ...ingress('a', 1, hosts, [{ hosts: ['a.io'], secretName: 'a-tls' }]),
    annotations: { [`${nginxPrefix}server-alias`]: 'old.a.io,c.io', [`${nginxPrefix}from-to-www-redirect`]: 'true' },
  };
  const redirected = ({ rules }: ReturnType<typeof compiled>): string[] =>
    hosts.filter((host) => rules(host)[0]?.endsWith('/redirect'));

  it('gets a certificate of its Ingress that is valid for it, and is redirected', () => {
    const result = compiledWith({ nginx }, web, secret('a', 'a.io', '*.a.io'));
    expect(result.names('a')).toEqual(['a.io', 'old.a.io', 'shop.a.io', 'www.a.io']);
    expect(redirected(result)).toEqual(['a.io', 'shop.a.io']);
  });

  it('is redirected if the default certificate is valid for it', () => {
    const options = { nginx, defaultCertificate: 'b/b-tls' };
    expect(redirected(compiledWith(options, web, secret('a', 'a.io'), secret('b', 'b.io')))).toEqual(['a.io', 'b.io']);
  });

  it('gets neither a certificate nor a redirect in our own class', () => {
    const result = compiled(web, secret('a', 'a.io', '*.a.io'));
    expect([result.names('a'), redirected(result)]).toEqual([['a.io'], ['a.io']]);
  });
});

describe('a TLS entry without a Secret', () => {
  const hosts = ['shop.a.io', 'b.io', 'own.io'];
  const web = ingress('a', 1, hosts, [{ hosts }, { hosts: ['own.io'], secretName: 'a-tls' }]);
  const mismatches = (defaultCertificate: string, ...names: string[]) =>
    compiledWith({ defaultCertificate }, web, secret('a', 'own.io'), secret('b', ...names)).mismatches('a');

  it('has a finding for the hosts that the default certificate does not cover', () => {
    expect(mismatches('b/b-tls', '*.a.io')).toEqual([
      'spec.tls[0]: clients of b.io get the default certificate, but the one in Secret b/b-tls is only valid for *.a.io; set `secretName`',
    ]);
  });

  it('has none if the default certificate covers them all, or is not known', () => {
    expect([mismatches('b/b-tls', '*.a.io', 'b.io'), mismatches('', 'c.io')]).toEqual([[], []]);
  });
});

describe('the certificate of a host', () => {
  it('is not taken by an older Ingress of another namespace that has no rule for the host', () => {
    const squatter = ingress('evil', 1, ['evil.io'], [{ hosts: ['a.io'], secretName: 'missing' }]);
    const { names } = compiled(squatter, ingress('a', 2, ['a.io'], [{ secretName: 'a-tls' }]), secret('a', 'a.io'));
    expect(names('a')).toEqual(['a.io']);
  });

  it('is not taken by an older wildcard when the Ingress with the rule has one of its own', () => {
    const squatter = ingress('evil', 1, ['evil.a.io'], [{ hosts: ['*.a.io'], secretName: 'evil-tls' }]);
    const own = ingress('a', 2, ['www.a.io', 'shop.a.io'], [{ hosts: ['*.a.io'], secretName: 'a-tls' }]);
    const { names } = compiled(squatter, own, secret('evil', '*.a.io'), secret('a', '*.a.io'));
    expect(names('a')).toEqual(['shop.a.io', 'www.a.io']);
    expect(names('evil')).toEqual(['*.a.io', 'evil.a.io']);
  });

  it('is not supplied by another namespace without a rule, even if the host has none', () => {
    const squatter = ingress('evil', 1, ['evil.io'], [{ hosts: ['a.io'], secretName: 'evil-tls' }]);
    const { names, messages } = compiled(squatter, ingress('a', 2, ['a.io'], []), secret('evil', 'a.io'));
    expect(names('evil')).toEqual([]);
    expect(messages('evil')).toEqual([
      'spec.tls[0].secretName: a.io belongs to another namespace, so clients do not get this certificate there',
    ]);
  });

  it('comes from an Ingress without a rule for the host, unless an Ingress with a rule has one', () => {
    const carrier = ingress('a', 1, ['infra.io'], [{ hosts: ['a.io', 'b.io'], secretName: 'a-tls' }]);
    const shop = { ...ingress('a', 2, ['a.io'], []), name: 'shop' };
    expect(compiled(carrier, shop, secret('a', 'a.io')).names('a')).toEqual(['a.io', 'b.io']);
  });

  it('comes from the Ingress with the rule if both are in the same namespace', () => {
    const carrier = ingress('a', 1, ['infra.io'], [{ hosts: ['a.io', 'b.io'], secretName: 'infra' }]);
    const shop = { ...ingress('a', 2, ['a.io'], [{ hosts: ['a.io'], secretName: 'a-tls' }]), name: 'shop' };
    expect(compiled(carrier, shop, secret('a', 'a.io')).names('a')).toEqual(['a.io']);
  });
});

describe('an Ingress whose host gets its certificate from another Ingress', () => {
  const second = (...tls: readonly object[]) => ingress('b', 2, ['a.io', 'b.io'], tls);
  const first = ingress('a', 1, ['a.io', 'x.a.io'], [{ secretName: 'a-tls' }]);

  it('gets a finding that names the other Ingress and the hosts, but not the other Secret', () => {
    const { messages } = compiled(first, second({ secretName: 'b-tls' }), secret('a', 'a.io'), secret('b', 'b.io'));
    expect(messages('b')).toEqual([
      'spec.tls[0].secretName: Ingress a/a-web also has a certificate for a.io and takes precedence, so clients get that one',
    ]);
    expect(messages('a')).toEqual([]);
  });

  it('gets no finding for its own entries, for the same Secret, or for hosts that it lists without a certificate', () => {
    const twice = second({ secretName: 'b-tls', hosts: ['b.io'] }, { secretName: 'other', hosts: ['b.io'] });
    expect(compiled(first, twice).messages('b')).toEqual([]);
    expect(compiled(first, second({ hosts: ['a.io'] })).messages('b')).toEqual([]);
    const same = rawObject('Ingress', 'b-web', ingress('b', 2, ['a.io'], [{ secretName: 'a-tls' }]).spec, {
      namespace: 'a',
      createdAt: '2026-01-02T00:00:00Z',
    });
    expect(compiled(first, same, secret('a', 'a.io')).messages('a', 'b-web')).toEqual([]);
  });

  it('names no more than eight hosts', () => {
    const hosts = Array.from({ length: 20 }, (_, i) => `${i}.io`);
    const [all, late] = [
      ingress('a', 1, hosts, [{ secretName: 'a-tls' }]),
      ingress('b', 2, hosts, [{ secretName: 'b-tls' }]),
    ];
    expect(compiled(all, late).messages('b')[0]).toContain('7.io and 12 more and takes precedence');
  });
});

describe('a plaintext request', () => {
  it('is not redirected to HTTPS because another namespace adds a certificate to the host', () => {
    const guest = ingress('evil', 2, ['a.io'], [{ hosts: ['a.io'], secretName: 'evil-tls' }]);
    const { rules } = compiled(ingress('a', 1, ['a.io'], []), guest, secret('evil', 'a.io'));
    expect(rules('a.io')).toEqual(['rule/Ingress/a/a-web/a.io', 'rule/Ingress/evil/evil-web/a.io/redirect']);
  });

  it('is redirected to HTTPS for all Ingresses if the first holder of the host enables it', () => {
    const first = ingress('a', 1, ['a.io'], [{ hosts: ['a.io'], secretName: 'a-tls' }]);
    const { rules } = compiled(first, ingress('guest', 2, ['a.io'], []), secret('a', 'a.io'));
    expect(rules('a.io').every((name) => name.endsWith('/redirect'))).toBe(true);
  });
});

describe('an Ingress with many rules and TLS entries', () => {
  it.each([
    ['for all rules', () => ({})],
    ['of a host each', (i: number) => ({ hosts: [`a${i}.io`] })],
    ['of other hosts', (i: number) => ({ hosts: [`*.b${i}.io`, `c${i}.io`] })],
  ])('makes claims in proportion to its size, with entries %s', (_, entry) => {
    const many = Array.from({ length: 300 }, (_each, i) => i);
    const tls = many.map((i) => ({ ...entry(i), secretName: `s${i}` }));
    const configured = ingress(
      'a',
      1,
      many.map((i) => `a${i}.io`),
      tls,
    );
    const claims = ingressClaims(parseObject(configured).value as TypedObject<'Ingress'>);
    const size = claims.reduce((sum, { value }) => sum + JSON.stringify(value).length, 0);
    expect(claims.length).toBeLessThan(1_600);
    expect(size).toBeLessThan(3 * JSON.stringify(configured.spec).length);
  });
});
