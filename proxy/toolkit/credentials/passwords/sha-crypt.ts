// The hashes `$5$` (SHA-256) and `$6$` (SHA-512) of crypt(3), as produced by `htpasswd -2`, `-5`, `openssl passwd -6`
// and mkpasswd. Source: "Unix crypt using SHA-256 and SHA-512" by Ulrich Drepper. The step numbers below refer to it.

import { hash } from 'node:crypto';
import { cryptText, repeated } from './crypt-text.ts';

/** The result is what follows the last `$`. */
export function shaCrypt(password: Buffer, algorithm: 'sha256' | 'sha512', salt: string, rounds: number): string {
  const digestOf = (parts: readonly Buffer[]): Buffer => hash(algorithm, Buffer.concat(parts), 'buffer');
  const salted = Buffer.from(salt, 'latin1');
  const inner = digestOf([password, salted, password]); // 4 to 8
  const start = [password, salted, repeated(inner, password.length)]; // 1 to 3, 9, 10
  for (let bits = password.length; bits > 0; bits >>= 1) start.push((bits & 1) === 1 ? inner : password); // 11
  let digest = digestOf(start);
  const p = repeated(digestOf(Array.from({ length: password.length }, () => password)), password.length); // 13 to 16
  const times = 16 + (digest[0] as number);
  const s = repeated(digestOf(Array.from({ length: times }, () => salted)), salted.length); // 17 to 20
  for (let round = 0; round < rounds; round++) {
    const isOdd = round % 2 === 1;
    const parts = [isOdd ? p : digest];
    if (round % 3 !== 0) parts.push(s);
    if (round % 7 !== 0) parts.push(p);
    parts.push(isOdd ? digest : p);
    digest = digestOf(parts); // 21
  }
  return cryptText(digest, algorithm === 'sha256' ? order256 : order512); // 22
}

const order256 = triples(10, [0, 10, 20]).concat(-1, 31, 30);
const order512 = triples(21, [0, 21, 42]).concat(-1, -1, 63);

/** Groups of three bytes, whose order rotates after each step. */
function triples(count: number, first: readonly [number, number, number]): number[] {
  const order: number[] = [];
  let [a, b, c] = first;
  for (let i = 0; i < count; i++) {
    order.push(a, b, c);
    [a, b, c] = count === 10 ? [c + 1, a + 1, b + 1] : [b + 1, c + 1, a + 1];
  }
  return order;
}
