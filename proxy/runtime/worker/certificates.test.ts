import { describe, expect, it } from 'vitest';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { ownerContent } from '#test/support/fixtures/routes.ts';
import { certificateContent, testAuthority } from '#test/support/fixtures/tls.ts';
import { Certificates } from './certificates.ts';

const listener = 'listener/default/*:443';
const content = certificateContent(testAuthority('a').server('a.test'), 'a.test');

function owner(name: string, certificates: readonly string[]): Unit<'owner'> {
  const fields = ownerContent({ listener, certificates: [...certificates] });
  return { kind: 'owner', name, hash: '', origins: [], content: fields };
}

function served(certificates: Certificates): boolean {
  return certificates.source(listener).select('a.test') !== null;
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
