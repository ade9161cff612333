// Helpers that the crypt(3) hashes share: their base64 variant, and repeating a digest to the length of a password.

export const letters = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

/** `order` lists each group's three bytes, highest first; -1 = none. Characters take the lowest bits first. */
export function cryptText(digest: Buffer, order: readonly number[]): string {
  let text = '';
  for (let at = 0; at < order.length; at += 3) {
    const group = order.slice(at, at + 3);
    let bits = group.reduce((sum, index) => sum * 256 + (index < 0 ? 0 : (digest[index] as number)), 0);
    const bytes = group.filter((index) => index >= 0).length;
    for (let letter = 0; letter <= bytes; letter++) {
      text += letters[bits & 63];
      bits >>= 6;
    }
  }
  return text;
}

/** `digest` repeated to `length` bytes. */
export function repeated(digest: Buffer, length: number): Buffer {
  return Buffer.alloc(length, digest);
}
