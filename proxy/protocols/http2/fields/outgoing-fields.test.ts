import { expect, it } from 'vitest';
import { outgoing, outgoingName } from './outgoing-fields.ts';

it('distinguishes similar names, however often they occur', () => {
  const spellings = Array.from({ length: 1000 }, (_, i) => `x-${i}-field`).concat(
    'Server',
    'Served',
    'sErver',
    'Connection',
  );
  for (let round = 0; round < 3; round++) {
    for (const spelling of spellings) expect(outgoingName(spelling).name).toBe(spelling.toLowerCase());
  }
  expect(outgoingName('Connection').use).toBe(outgoing.dropped);
  expect(outgoingName('')).toMatchObject({ use: outgoing.invalid });
  expect(outgoingName(`x-${'a'.repeat(100)}`)).toMatchObject({ use: outgoing.plain });
});
