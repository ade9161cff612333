import { expect, it } from 'vitest';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { staticFields } from './static-table.ts';

// Other tests decode responses with this same table, so they cannot see a wrong entry.
it('has the same 99 entries as the table of quic-go/qpack 0.6.0', () => {
  const lines = staticFields.map(([name, value]) => `${name}: ${value}`).join('\n');
  expect(sha256(lines).toString('hex')).toBe('b8d0c6041335539978a4f367c503f16d8ff947376decc41c19a837f8dae2cb4e');
});
