import { describe, expect, it } from 'vitest';
import { SniTable } from './sni-table.ts';

const nobody = (): null => null;

function use(certificate: string, owner = 'o', order = '0') {
  return { certificate, owner, order };
}

describe('the certificates of a listener', () => {
  it.each([
    ['a.test', 'exact'],
    ['x.a.test', 'wild'],
    ['y.a.test', 'both'],
    ['x.y.a.test', null],
    ['.a.test', null],
    ['*.a.test', 'wild'],
    ['test', null],
    ['', null],
    ['10.0.0.1', 'address'],
  ])('are found by name: %s', (host, expected) => {
    const table = new SniTable(nobody);
    table.add(['a.test'], use('exact'));
    table.add(['*.a.test'], use('wild'));
    table.add(['y.a.test'], use('both', 'o', '1'));
    table.add(['10.0.0.1'], use('address'));
    expect(table.select(host)).toBe(expected);
  });

  it('are ordered within one name, regardless of when they were added', () => {
    const table = new SniTable(nobody);
    table.add(['a.test'], use('late', 'b', '2'));
    table.add(['a.test'], use('early', 'a', '1'));
    table.add(['a.test'], use('later', 'c', '3'));
    expect(table.select('a.test')).toBe('early');
    table.remove(['a.test'], 'early', 'a');
    expect(table.select('a.test')).toBe('late');
    table.remove(['a.test'], 'late', 'b');
    table.remove(['a.test'], 'later', 'c');
    expect(table.select('a.test')).toBe(null);
  });

  it('come from the owner that serves the host, even if another owner has an earlier or closer match', () => {
    const tenant = { name: 'tenant', namespace: 'shop' };
    const table = new SniTable((host) => (host === 'shop.a.test' ? tenant : null));
    table.add(['shop.a.test'], use('certificate/evil/x/tls', 'another', '0'));
    table.add(['*.a.test'], use('certificate/shop/own/tls', 'tenant', '2'));
    table.add(['shop.a.test'], use('certificate/shop/near/tls', 'neighbour', '1'));
    expect(table.select('shop.a.test')).toBe('certificate/shop/own/tls');
    expect(table.select('other.a.test')).toBe('certificate/shop/own/tls');
    table.remove(['*.a.test'], 'certificate/shop/own/tls', 'tenant');
    expect(table.select('shop.a.test')).toBe('certificate/shop/near/tls');
    // The default certificate is trustworthy, whereas the origin of the remaining one is unknown.
    table.remove(['shop.a.test'], 'certificate/shop/near/tls', 'neighbour');
    expect(table.select('shop.a.test')).toBe(null);
  });

  it('are found among ten thousand names without a scan', () => {
    const table = new SniTable(nobody);
    for (let i = 0; i < 10_000; i++) table.add([`h${i}.test`, `*.h${i}.test`], use(`c${i}`));
    for (let i = 0; i < 10_000; i += 7) {
      expect(table.select(`h${i}.test`)).toBe(`c${i}`);
      expect(table.select(`x.h${i}.test`)).toBe(`c${i}`);
    }
  });
});
