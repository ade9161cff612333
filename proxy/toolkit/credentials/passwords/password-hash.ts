// Recognizes and verifies password hashes. Supports everything that `htpasswd` writes.
// This is the only module that imports `bcryptjs`.

import { hash, timingSafeEqual } from 'node:crypto';
import { compareSync } from 'bcryptjs';
import { desCrypt } from './des-crypt.ts';
import { md5Crypt } from './md5-crypt.ts';
import { shaCrypt } from './sha-crypt.ts';

/** More rounds would keep a thread busy for seconds per password. */
const maxRounds = 1_000_000;
const highestCost = 15;
/** bcrypt is not defined below this cost. */
const lowestCost = 4;
/** nginx's optional marker for a password that is not hashed. */
const cleartext = '{PLAIN}';

const forms = {
  bcrypt: /^\$2[aby]\$(\d\d)\$[./\w]{53}$/,
  md5: /^(\$(?:apr1|1)\$)([^$]{0,8})\$([./\w]{22})$/,
  sha: /^\$([56])\$(?:rounds=(\d{1,9})\$)?([^$]{0,16})\$([./\w]{43}|[./\w]{86})$/,
  digest: /^\{(SHA|SSHA)\}([\w+/]+={0,2})$/,
  // DES has no prefix, and its last character holds only four bits. Cleartext of this form needs `{PLAIN}`: accepting
  // both readings would make every such hash a valid password.
  des: /^[./\dA-Za-z]{12}[.26AEIMQUYcgkosw]$/,
} as const;

/** Existing user files have cleartext passwords such as `Christmas2026`. About one DES hash in 40,000 has this form. */
const wordLike = /^[A-Za-z]?[a-z]*\d*$/;

/** What is wrong with a stored password, phrased as the end of a sentence; null if it is valid. */
export function hashFault(stored: string): string | null {
  if (stored === '' || stored === cleartext) return 'is empty';
  if (stored.startsWith(cleartext)) return null;
  const cost = Number(forms.bcrypt.exec(stored)?.[1] ?? 0);
  if (cost > highestCost) return `has the cost ${cost}; at most ${highestCost} is allowed`;
  const rounds = Number(forms.sha.exec(stored)?.[2] ?? 0);
  if (rounds > maxRounds) return `has ${rounds} rounds; at most ${maxRounds} are allowed`;
  const isKnown = !/^\$\w+\$|^\{\w+\}/.test(stored) || isHash(stored);
  return isKnown ? null : 'has a hash of an unknown kind; create a new one with `htpasswd -B`';
}

/** Whether verification takes milliseconds. */
export function isSlow(stored: string): boolean {
  return isDes(stored) || (stored.startsWith('$') && hashFault(stored) === null && isHash(stored));
}

export function isDes(stored: string): boolean {
  return forms.des.test(stored);
}

export function isHash(stored: string): boolean {
  return Object.values(forms).some((form) => form.test(stored));
}

/** `stored` must have passed hashFault(). */
export function isPassword(password: string, stored: string): boolean {
  const bytes = Buffer.from(password);
  if (stored.startsWith(cleartext)) return isSame(password, stored.slice(cleartext.length));
  if (isDes(stored) && wordLike.test(stored) && isSame(password, stored)) return true;
  if (isDes(stored)) return isSame(desCrypt(bytes, stored.slice(0, 2)), stored.slice(2));
  const cost = forms.bcrypt.exec(stored)?.[1];
  if (cost !== undefined) return Number(cost) >= lowestCost && compareSync(password, stored);
  const [, magic = '', md5Salt = '', md5 = ''] = forms.md5.exec(stored) ?? [];
  if (md5 !== '') return isSame(md5Crypt(bytes, magic, md5Salt), md5);
  const [, kind = '', rounds = '5000', shaSalt = '', sha = ''] = forms.sha.exec(stored) ?? [];
  if (sha !== '') {
    // The minimum is a thousand rounds.
    const times = Math.max(1000, Number(rounds));
    return isSame(shaCrypt(bytes, kind === '5' ? 'sha256' : 'sha512', shaSalt, times), sha);
  }
  const [, , digest = ''] = forms.digest.exec(stored) ?? [];
  if (digest === '') return isSame(password, stored);
  const known = Buffer.from(digest, 'base64');
  const salted = Buffer.concat([bytes, known.subarray(20)]);
  return isSame(hash('sha1', salted, 'hex'), known.toString('hex', 0, 20));
}

/** Compares in constant time. */
function isSame(a: string, b: string): boolean {
  return timingSafeEqual(hash('sha256', a, 'buffer'), hash('sha256', b, 'buffer'));
}
