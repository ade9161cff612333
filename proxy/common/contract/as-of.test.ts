import { describe, expect, it } from 'vitest';
import { isOlder, joined, type AsOf } from './as-of.ts';

const at = (versions: Record<string, string>, cluster = 'a'): AsOf => ({ cluster, versions });

describe("the version of a replica's objects", () => {
  it.each([
    ['has seen as much', { Ingress: '120', Service: '90' }, false],
    ['has seen more', { Ingress: '1000', Service: '91' }, false],
    ['lacks a change of one kind', { Ingress: '1000', Service: '89' }, true],
    ['has fewer digits', { Ingress: '99', Service: '90' }, true],
    ['follows fewer kinds', { Ingress: '120' }, false],
    ['counts in another way', { Ingress: 'x7', Service: '90' }, false],
  ])('%s', (_, seen, older) => {
    expect(isOlder(at(seen), at({ Ingress: '120', Service: '90' }))).toBe(older);
  });

  it('is not compared with another cluster, or for a proxy that has nothing', () => {
    expect(isOlder(at({ Ingress: '1' }, 'b'), at({ Ingress: '9' }))).toBe(false);
    expect(isOlder(at({ Ingress: '1' }), null)).toBe(false);
  });

  it('never goes back, because merging takes the later version of each kind', () => {
    expect(joined(at({ Ingress: '120', Service: '90' }), at({ Ingress: '99', Secret: '5', Service: '100' }))).toEqual(
      at({ Ingress: '120', Secret: '5', Service: '100' }),
    );
    expect(joined(at({ Ingress: '120' }), at({ Ingress: '1' }, 'b'))).toEqual(at({ Ingress: '1' }, 'b'));
  });
});
