// The cookie that identifies a visitor if `customer` is not set: a random name and its signature. The signature ensures
// that a place in the queue needs a response of the gateway first.

import { createHmac, hash, randomBytes, timingSafeEqual } from 'node:crypto';

const nameBytes = 15;
const signatureBytes = 18;
const weekSeconds = 7 * 86_400;

/** `sale` includes the namespace. */
export function cookieNameOf(sale: string): string {
  return `easegress-room-${hash('sha256', sale).slice(0, 12)}`;
}

/** The value of `Set-Cookie` for a new visitor. */
export function newCookie(name: string, secret: string, isSecure: boolean): string {
  const value = signed(randomBytes(nameBytes), secret).toString();
  return `${name}=${value}; Path=/; Max-Age=${weekSeconds}; HttpOnly; SameSite=Lax${isSecure ? '; Secure' : ''}`;
}

/** Compares the text, because a decoder would accept many spellings of one cookie, and each would get a ticket. */
export function isSigned(value: string, secret: string): boolean {
  const sent = Buffer.from(value);
  const expected = signed(Buffer.from(value, 'base64url').subarray(0, nameBytes), secret);
  return sent.length === expected.length && timingSafeEqual(sent, expected);
}

function signed(visitor: Buffer, secret: string): Buffer {
  const signature = createHmac('sha256', secret).update(visitor).digest().subarray(0, signatureBytes);
  return Buffer.from(Buffer.concat([visitor, signature]).toString('base64url'));
}
