// The suite `wycheproof`: runs Google's test vectors for JSON Web Signatures against our token verification. They only
// test signatures, so payloads do not matter.

import { readFileSync } from 'node:fs';
import { JwtKeyError, JwtKeys, keysOfSet, secretKeys } from '#proxy/toolkit/credentials/jwt/keys.ts';
import { signedPayload } from '#proxy/toolkit/credentials/jwt/token.ts';
import type { Suite, SuiteResult } from '../suite.ts';
import { install } from '../tool.ts';

interface Group {
  readonly public?: Jwk;
  readonly private: Jwk;
  readonly tests: readonly {
    readonly tcId: number;
    readonly comment: string;
    readonly jws: unknown;
    readonly result: 'valid' | 'invalid';
  }[];
}

interface Jwk {
  readonly kty: string;
  readonly alg?: string;
  readonly k?: string;
}

const exceptions: Readonly<Record<string, readonly number[]>> = {
  'the key states another algorithm than the token': [346, 347, 350, 351],
  'a character that is not base64url is to be passed over': [372, 373],
  'called invalid, though it is the same token as the valid one of case 357': [367, 370],
};

export const wycheproof: Suite = {
  name: 'wycheproof',
  async run(): Promise<SuiteResult> {
    const [file = ''] = await install('wycheproof');
    const { testGroups } = JSON.parse(readFileSync(file, 'utf8')) as { readonly testGroups: readonly Group[] };
    const left = new Set(Object.values(exceptions).flat());
    const failures: string[] = [];
    let asked = 0;
    for (const group of testGroups) {
      const keys = keysOf(group.public ?? group.private);
      for (const { tcId, comment, jws, result } of group.tests) {
        if (left.has(tcId)) continue;
        asked++;
        const isValid = typeof jws === 'string' && typeof signedPayload(jws, keys) !== 'string';
        if (isValid !== (result === 'valid')) failures.push(`${tcId} ${comment}: is ${result}`);
      }
    }
    const notes = Object.entries(exceptions).map(([why, cases]) => `${cases.length} left out: ${why}`);
    return { passed: asked - failures.length, of: asked, bar: 393, failures, notes };
  },
};

/** Some groups have an invalid key. */
function keysOf(jwk: Jwk): JwtKeys {
  try {
    if (jwk.kty !== 'oct') return keysOfSet(JSON.stringify({ keys: [jwk] }));
    return secretKeys(jwk.alg as Parameters<typeof secretKeys>[0], Buffer.from(jwk.k ?? '', 'base64url'));
  } catch (error) {
    if (error instanceof JwtKeyError) return new JwtKeys();
    throw error;
  }
}
