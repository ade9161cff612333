import { fc } from '#test/support/property.ts';
import { expect, it } from 'vitest';
import { isListed, parseDestination } from './destinations.ts';

it.each([
  ['db:5432', 'DB', 5432, true],
  ['db:5432', 'db', 5433, false],
  ['db:5432', 'db.example.com', 5432, false],
  ['*.example.com:1', 'a.example.com', 1, true],
  ['*.example.com:1', 'a.b.example.com', 1, false],
  ['*.example.com:1', 'example.com', 1, false],
  ['*.example.com:1', '*.example.com', 1, false],
  ['10.0.0.1:1', '10.0.0.1', 1, true],
  ['10.0.0.0/8:1', '10.example.com', 1, false],
  ['[fd00::1]:1', 'fd00:0::1', 1, true],
  ['[fd00::/8]:1', 'fe00::1', 1, false],
  ['[::/0]:1', '10.0.0.1', 1, false],
])('%s lists %s at port %i: %s', (destination, host, port, expected) => {
  expect(isListed([destination], host, port)).toBe(expected);
});

it.each([
  'db',
  'db:0',
  'db:65536',
  ':1',
  '*:1',
  '*.0.0.1:1',
  '::1:1',
  '10.0.0.0/33:1',
  'postgres://db:1',
  '[db]:1',
  'a b:1',
])('%s is no destination', (text) => expect(parseDestination(text)).toBeNull());

it('a CIDR lists exactly the addresses with its prefix', async () => {
  const dotted = (value: number): string => [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join('.');
  const address = fc.nat(2 ** 32 - 1);
  await fc.assert(
    fc.property(address, fc.nat(32), fc.nat(31), (base, bits, flipped) => {
      const other = dotted(base ^ (1 << (31 - flipped)));
      expect(isListed([`${dotted(base)}/${bits}:1`], other, 1)).toBe(flipped >= bits);
    }),
  );
});
