// The keys that are derived from the secret of one HTTP/3 port. `init` in quic/src/lib.rs derives the same keys for
// connection IDs and resets.

import { createHmac, randomBytes } from 'node:crypto';

export const secretBytes = 32;
export const idKeyBytes = 16;
const relayKeyBytes = 16;
export const sharedKeyBytes = idKeyBytes + relayKeyBytes;

const connectionIdBytes = 12;
const tokenBytes = 16;
/** Clients ignore shorter resets (RFC 9000 10.3). */
const minResetBytes = 21;
/** A reset of this size looks like an ordinary packet even to a client with the longest connection IDs. */
const maxResetBytes = 43;

/**
 * The keys that a serving port shares with other proxies: first the key that recognises its connection IDs, then the
 * key that signs relayed packets. A reset token cannot be computed from either key.
 */
export function sharedKeysOf(secret: Buffer): Buffer {
  return Buffer.concat([
    derive(secret, 'ids').subarray(0, idKeyBytes),
    derive(secret, 'relay').subarray(0, relayKeyBytes),
  ]);
}

/**
 * Builds the stateless reset for a packet with a short header. Whoever sees the reset can end that connection, so the
 * caller must know that the connection has ended (RFC 9000 21.11). The reset is shorter than the packet, so that it can
 * neither amplify an attack nor loop between two servers. Returns null if the packet is too short for that.
 */
export function statelessReset(packet: Buffer, secret: Buffer): Buffer | null {
  const size = Math.min(packet.length - 1, maxResetBytes);
  if (size < minResetBytes) return null;
  const reset = randomBytes(size);
  reset[0] = (reset.readUInt8(0) & 0x3f) | 0x40;
  const token = derive(derive(secret, 'resets'), packet.subarray(1, 1 + connectionIdBytes));
  token.copy(reset, size - tokenBytes, 0, tokenBytes);
  return reset;
}

function derive(key: Buffer, purpose: string | Buffer): Buffer {
  return createHmac('sha256', key).update(purpose).digest();
}
