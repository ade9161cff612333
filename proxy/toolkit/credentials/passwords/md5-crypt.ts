// The hashes that `htpasswd -m`, `openssl passwd -apr1` and `-1` produce: a thousand rounds of MD5, as designed by
// Poul-Henning Kamp. Unsuitable for new passwords, but common in existing files.

import { hash } from 'node:crypto';
import { cryptText, repeated } from './crypt-text.ts';

const rounds = 1000;

/** `magic`: `$apr1$` or `$1$`. The result is what follows the last `$`. */
export function md5Crypt(password: Buffer, magic: string, salt: string): string {
  const salted = Buffer.from(salt, 'latin1');
  const inner = md5(password, salted, password);
  const start = [password, Buffer.from(magic, 'latin1'), salted, repeated(inner, password.length)];
  for (let bits = password.length; bits > 0; bits >>= 1) {
    start.push((bits & 1) === 1 ? zero : password.subarray(0, 1));
  }
  let digest = md5(...start);
  for (let round = 0; round < rounds; round++) {
    const isOdd = round % 2 === 1;
    const parts = [isOdd ? password : digest];
    if (round % 3 !== 0) parts.push(salted);
    if (round % 7 !== 0) parts.push(password);
    parts.push(isOdd ? digest : password);
    digest = md5(...parts);
  }
  return cryptText(digest, order);
}

const zero = Buffer.alloc(1);
const order = [0, 6, 12, 1, 7, 13, 2, 8, 14, 3, 9, 15, 4, 10, 5, -1, -1, 11];

function md5(...parts: readonly Buffer[]): Buffer {
  return hash('md5', Buffer.concat(parts), 'buffer');
}
