// Tests what one namespace can do to the hosts of another by claiming them too.

import { describe, expect, it } from 'vitest';
import { maxUnitBytes } from '#proxy/common/contract/messages.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { base64 } from '#test/support/fixtures/tls-manifests.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { compile, createCompiler } from '#test/support/extensions.ts';

const backend = { service: { name: 's', port: { number: 80 } } };
const host = 'shop.test';

function many<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

function ingress(
  namespace: string,
  name: string,
  spec: { path?: string; tls?: object[]; hosts?: string[] },
): RawObject {
  const { path = '/', tls = [], hosts = [host] } = spec;
  const rules = hosts.map((each) => ({ host: each, http: { paths: [{ path, pathType: 'Prefix', backend }] } }));
  const createdAt = namespace === 'victim' ? '2026-01-01T00:00:00Z' : '2026-02-01T00:00:00Z';
  return rawObject('Ingress', name, { rules, tls }, { namespace, createdAt });
}

const { certificate, key } = testAuthority('victim').server(host);
const secret = rawObject(
  'Secret',
  'shop-tls',
  { type: 'kubernetes.io/tls', data: { 'tls.crt': base64(certificate), 'tls.key': base64(key) } },
  { namespace: 'victim' },
);
const victim = ingress('victim', 'shop', { tls: [{ hosts: [host], secretName: 'shop-tls' }] });

function ownerWith(objects: readonly RawObject[]) {
  const compiler = createCompiler({ portMode: 'files', ingress: { ...ingressOfFiles, alwaysOpen: true } });
  compiler.update([victim, secret, ...objects].map((object) => ({ type: 'upsert', object })));
  const { unit, bytes } = compiler.units().get(`owner/Ingress/https/${host}`) ?? {};
  if (unit?.kind !== 'owner' || bytes === undefined) throw new Error('no owner');
  return { unit, bytes, compiler };
}

describe('a host that another namespace also claims', () => {
  it.each([
    ['for hosts of their own', [...many(999, (i) => `h${i}.evil.test`)], 1],
    ['for hosts that nobody has', [], 1000],
  ])('can be sent to proxies, however many certificates the others have %s', (_, own, max) => {
    const evil = many(5, (n) => {
      const tls = many(999, (i) => ({ hosts: [`h${i}.evil.test`], secretName: `${'s'.repeat(240)}${n}-${i}` }));
      return ingress('evil', `evil-${n}`, { path: `/${n}`, tls, hosts: [host, ...own] });
    });
    const { unit, bytes } = ownerWith(evil);
    expect(unit.content.certificates).toContain('certificate/victim/shop-tls/tls');
    expect(unit.content.certificates).toHaveLength(max);
    expect(bytes).toBeLessThan(maxUnitBytes);
  });

  it('accepts more rules and certificates from its holder, however many others came before', () => {
    const own = ingress('victim', 'more', { path: '/more', tls: [{ hosts: [host], secretName: 'more-tls' }] });
    const { unit } = ownerWith([
      ...many(600, (n) => ingress('evil', `e${n}`, { path: `/${n}` })),
      ingress('evil', 'certified', { tls: many(1000, (i) => ({ hosts: [host], secretName: `s${i}` })) }),
      { ...own, createdAt: '2026-03-01T00:00:00Z' },
    ]);
    expect(unit.content.rules).toContain(`rule/Ingress/victim/more/${host}`);
    expect(unit.content.certificates).toContain('certificate/victim/more-tls/tls');
  });

  it('can be sent to proxies, however many Ingresses claim it, and the newest get a finding', () => {
    const long = 'n'.repeat(240);
    const { unit, bytes, compiler } = ownerWith(
      many(1500, (n) => ingress('evil', `${long}${10_000 + n}`, { path: `/${n}` })),
    );
    expect(bytes).toBeLessThan(maxUnitBytes);
    expect(unit.content.rules[0]).toBe(`rule/Ingress/victim/shop/${host}`);
    const reported = (n: number) => compiler.diagnostics().get(`Ingress/evil/${long}${10_000 + n}`)?.[0]?.message;
    expect(reported(10)).not.toContain('500');
    expect(reported(1400)).toContain('500 Ingresses with precedence also have host shop.test');
  });
});

it('a flow in which everything is invalid takes no longer to compile than any other', () => {
  const name = (letter: string, i: number): string => `${letter.repeat(240)}${i}`;
  const flow = many(256, (i) => ({
    filter: name('y', i),
    jumpIf: Object.fromEntries(many(18, (k) => [`r${k}`, name('w', k)])),
  }));
  const filters = many(128, (i) => ({ name: name('x', i), kind: 'Mock' }));
  const before = process.cpuUsage();
  const { diagnostics } = compile([rawObject('Pipeline', 'p', { filters, flow })]);
  const codes = diagnostics.get('Pipeline/default/p')?.map(({ code }) => code) ?? [];
  expect(codes).toContain('InvalidJumpTarget');
  expect(codes.length).toBeLessThan(70);
  // An unbounded check would take minutes.
  expect(process.cpuUsage(before).user / 1000).toBeLessThan(5000);
});
