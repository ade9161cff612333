import { describe, expect, it } from 'vitest';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { ownerContent } from '#test/support/fixtures/routes.ts';
import { certificateContent, testAuthority } from '#test/support/fixtures/tls.ts';
import { weakKey as rsaKey } from '#test/support/fixtures/weak-pair.ts';
import { Certificates } from './certificates.ts';

const listener = 'listener/default/*:443';
const content = certificateContent(testAuthority('a').server('a.test'), 'a.test');

function owner(name: string, certificates: readonly string[]): Unit<'owner'> {
  const fields = ownerContent({ listener, certificates: [...certificates] });
  return { kind: 'owner', name, hash: '', origins: [], content: fields };
}

function served(certificates: Certificates): boolean {
  return certificates.source(listener).select('a.test', 0) !== null;
}

describe('a certificate whose unit is gone', () => {
  it('is served as long as an owner names it, and no longer', () => {
    const certificates = new Certificates(() => null);
    certificates.set('c', content);
    certificates.setOwner(owner('o', ['c']));
    certificates.setOwner(owner('p', ['c']));
    certificates.set('c', null);
    expect(served(certificates)).toBe(true);
    certificates.setOwner(owner('o', ['c', 'd']));
    certificates.removeOwner('p');
    expect(served(certificates)).toBe(true);
    certificates.setOwner(owner('o', ['d']));
    expect(served(certificates)).toBe(false);
    expect(certificates.source(listener).find('c')).toBe(null);
  });

  it('is forgotten at once if nothing refers to it, and found again when its unit returns', () => {
    const certificates = new Certificates(() => null);
    certificates.set('c', content);
    certificates.set('c', null);
    certificates.setOwner(owner('o', ['c']));
    expect(served(certificates)).toBe(false);
    certificates.set('c', content);
    expect(served(certificates)).toBe(true);
    certificates.set('c', null);
    certificates.set('c', { ...content, names: ['b.test'] });
    expect(served(certificates)).toBe(false);
    certificates.removeOwner('o');
    expect(certificates.source(listener).find('c')).not.toBe(null);
  });
});

describe('the choice among the certificates of a host', () => {
  function portWith(units: Record<string, Partial<typeof content>>) {
    const certificates = new Certificates(() => null);
    for (const [name, fields] of Object.entries(units))
      certificates.set(`certificate/${name}`, { ...content, notBefore: 0, ...fields });
    certificates.setOwner(
      owner(
        'o',
        Object.keys(units).map((name) => `certificate/${name}`),
      ),
    );
    return { certificates, source: certificates.source(listener) };
  }

  it.each([
    [99, 'shop/old'],
    [100, 'shop/wildcard'],
    [150, 'shop/next'],
    [300, 'shop/old'],
  ])('at the time %i is %s, and never one of another namespace', (now, expected) => {
    const { source } = portWith({
      'shop/old': { notAfter: 100 },
      'other/valid': {},
      'shop/next': { names: [], fallbackNames: ['a.test'], notBefore: 150, notAfter: 300 },
      'shop/wildcard': { names: ['*.test'], notAfter: 200 },
    });
    expect(source.select('a.test', now)?.name).toBe(`certificate/${expected}`);
    expect(source.find('certificate/shop/old', now)?.name).toBe(`certificate/${expected}`);
  });

  it('only needs the ClientHello while one host has two types of key', () => {
    const { certificates, source } = portWith({ 'shop/a': {}, 'shop/renewed': {}, 'shop/b': {} });
    const needs = [['b.test'], ['a.test'], ['*.test'], ['*.b.test']].map((names) => {
      certificates.set('certificate/shop/b', { ...content, key: rsaKey, names });
      return source.hasKeyChoice?.();
    });
    expect(needs).toEqual([false, true, true, false]);
  });
});
