import { createHmac, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { base64url, CompactSign, exportJWK, SignJWT } from 'jose';
import { describe, expect, it } from 'vitest';
import { type JwtAlgorithm, jwtAlgorithms } from './algorithms.ts';
import { claimValues } from './claims.ts';
import { type JwtKeys, keysOfSet, publicKeys, secretKeys } from './keys.ts';
import { checkToken } from './token.ts';

const now = 1_800_000_000;
const secret = Buffer.from('a secret that is long enough for every one of these algorithms, 64 bytes');

interface Pair {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 });
const pairs: Readonly<Record<string, Pair>> = {
  RS: rsa,
  PS: rsa,
  ES256: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  ES384: generateKeyPairSync('ec', { namedCurve: 'P-384' }),
  ES512: generateKeyPairSync('ec', { namedCurve: 'P-521' }),
  EdDSA: generateKeyPairSync('ed25519'),
};
const pairOf = (algorithm: string): Pair => (pairs[algorithm] ?? pairs[algorithm.slice(0, 2)]) as Pair;
const pemOf = ({ publicKey }: Pair): string => publicKey.export({ type: 'spki', format: 'pem' }).toString();
const isShared = (algorithm: string): boolean => algorithm.startsWith('HS');

function sign(alg: string, claims: Record<string, unknown> = {}, header: object = {}): Promise<string> {
  const key = isShared(alg) ? secret : pairOf(alg).privateKey;
  return new SignJWT({ sub: 'ada', ...claims }).setProtectedHeader({ alg, ...header }).sign(key);
}

/** The library refuses to create a token that it would not accept. */
function signedBy(header: object): string {
  const signed = `${base64url.encode(JSON.stringify(header))}.${base64url.encode('{}')}`;
  return `${signed}.${createHmac('sha256', secret).update(signed).digest('base64url')}`;
}

function keysFor(algorithm: JwtAlgorithm): JwtKeys {
  return isShared(algorithm) ? secretKeys(algorithm, secret) : publicKeys(algorithm, pemOf(pairOf(algorithm)));
}

describe('a token', () => {
  it.each(jwtAlgorithms)('is valid with %s unless it has been tampered with', async (algorithm) => {
    const token = await sign(algorithm);
    const keys = keysFor(algorithm);
    expect(checkToken(token, keys, now)).toEqual({ sub: 'ada' });
    const [header = '', , signature = ''] = token.split('.');
    const forged = `${header}.${base64url.encode('{"sub":"eve"}')}.${signature}`;
    expect(checkToken(forged, keys, now)).toBe('signature');
  });

  it('must use the algorithm of the key, whatever its header states', async () => {
    const pem = pemOf(pairOf('RS256'));
    const keys = publicKeys('RS256', pem);
    const none = `${base64url.encode('{"alg":"none"}')}.${base64url.encode('{"sub":"eve"}')}`;
    for (const token of [`${none}.`, `${none}.AA`, none]) {
      expect(['malformed', 'algorithm']).toContain(checkToken(token, keys, now));
    }
    // Uses the public key, which everybody knows, as a shared secret.
    const confused = await new SignJWT({}).setProtectedHeader({ alg: 'HS256' }).sign(Buffer.from(pem));
    expect(checkToken(confused, keys, now)).toBe('algorithm');
    expect(checkToken(await sign('RS512'), keys, now)).toBe('algorithm');
    expect(checkToken(await sign('HS256'), secretKeys('HS384', secret), now)).toBe('algorithm');
  });

  it.each([
    [{ exp: now + 1 }, null],
    [{ exp: now }, 'expired'],
    [{ exp: -1 }, 'expired'],
    [{ exp: now + 0.5 }, null],
    [{ exp: '9999999999' }, 'malformed'],
    [{ nbf: now }, null],
    [{ nbf: now + 1 }, 'early'],
    [{ iat: now + 1 }, 'early'],
  ])('is validated against the time claims %j', async (claims, fault) => {
    // Signed as raw bytes, because the library would not write such times.
    const text = Buffer.from(JSON.stringify(claims));
    const token = await new CompactSign(text).setProtectedHeader({ alg: 'HS256' }).sign(secret);
    const outcome = checkToken(token, secretKeys('HS256', secret), now);
    expect(typeof outcome === 'string' ? outcome : null).toBe(fault);
  });

  it('may have times that are off by the tolerance', async () => {
    const keys = secretKeys('HS256', secret);
    expect(checkToken(await sign('HS256', { exp: now - 9, nbf: now + 9 }), keys, now, 10)).toHaveProperty('sub');
    expect(checkToken(await sign('HS256', { exp: now - 11 }), keys, now, 10)).toBe('expired');
  });

  it.each([
    ['an extension that must be understood', () => signedBy({ alg: 'HS256', crit: ['exp'], exp: 1 })],
    ['white space', async () => `${await sign('HS256')}\n`],
    ['padding', async () => `${await sign('HS256')}=`],
    ['five parts, as encrypted ones have', async () => `${await sign('HS256')}.a.b`],
    ['a megabyte', async () => sign('HS256', { text: 'x'.repeat(1_000_000) })],
    [
      'claims that are no object',
      async () => new CompactSign(Buffer.from('[1]')).setProtectedHeader({ alg: 'HS256' }).sign(secret),
    ],
  ])('is refused with %s', async (_, make) => {
    expect(checkToken(await make(), secretKeys('HS256', secret), now)).toBe('malformed');
  });
});

describe('a key set', () => {
  async function setOf(...entries: (readonly [algorithm: string, members: object])[]): Promise<string> {
    const keys = await Promise.all(
      entries.map(async ([algorithm, members]) => ({ ...(await exportJWK(pairOf(algorithm).publicKey)), ...members })),
    );
    return JSON.stringify({ keys });
  }

  it('is searched by key id', async () => {
    const keys = keysOfSet(await setOf(['RS256', { kid: 'a' }], ['ES256', { kid: 'b' }], ['EdDSA', {}]));
    expect(checkToken(await sign('RS256', {}, { kid: 'a' }), keys, now)).toHaveProperty('sub');
    expect(checkToken(await sign('PS256', {}, { kid: 'a' }), keys, now)).toHaveProperty('sub');
    expect(checkToken(await sign('ES256'), keys, now)).toHaveProperty('sub');
    expect(checkToken(await sign('EdDSA', {}, { kid: 'any' }), keys, now)).toHaveProperty('sub');
    expect(checkToken(await sign('RS256', {}, { kid: 'c' }), keys, now)).toBe('key');
    expect(checkToken(await sign('HS256'), keys, now)).toBe('algorithm');
  });

  it('is used only for algorithms that it states and that the spec allows', async () => {
    const configured = keysOfSet(await setOf(['RS256', { alg: 'RS256' }]));
    expect(checkToken(await sign('RS512'), configured, now)).toBe('algorithm');
    const allowed = keysOfSet(await setOf(['RS256', {}], ['ES256', {}]), 'ES256');
    expect(checkToken(await sign('RS256'), allowed, now)).toBe('algorithm');
  });

  it('is never replaced by a key that the token supplies', async () => {
    const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const header = {
      alg: 'ES256',
      jwk: await exportJWK(publicKey),
      jku: 'http://evil.test/',
      x5u: 'http://evil.test/',
    };
    const token = await new SignJWT({}).setProtectedHeader(header).sign(privateKey);
    expect(checkToken(token, keysOfSet(await setOf(['ES256', {}])), now)).toBe('signature');
  });

  it.each([
    ['no JSON', '{', 'is not JSON'],
    ['one key alone', '{"kty":"RSA"}', 'is not a key set'],
    ['a shared secret', '{"keys":[{"kty":"oct","k":"c2VjcmV0"}]}', 'has no public key'],
    ['keys for encryption', '{"keys":[{"kty":"OKP","crv":"Ed25519","x":"","use":"enc"}]}', 'has no public key'],
    ['too many keys', JSON.stringify({ keys: Array.from({ length: 101 }, () => ({})) }), 'at most 100'],
  ])('cannot be used if it consists of %s', (_, json, message) => {
    expect(() => keysOfSet(json)).toThrow(message);
  });
});

describe('a public key', () => {
  it.each([
    ['of another kind', 'RS256', pemOf(pairOf('ES256')), 'is a key (ec prime256v1) that cannot sign with RS256'],
    ['that is short', 'PS256', pemOf(generateKeyPairSync('rsa', { modulusLength: 1024 })), 'at least 2048 bits'],
    ['for a shared secret', 'HS256', pemOf(pairOf('RS256')), 'use `secret`'],
    [
      'that is private',
      'EdDSA',
      String(pairOf('EdDSA').privateKey.export({ type: 'pkcs8', format: 'pem' })),
      'private key',
    ],
    ['that is no PEM', 'EdDSA', 'abc', 'is not a public key in PEM format'],
  ] as const)('%s cannot be used', (_, algorithm, pem, message) => {
    expect(() => publicKeys(algorithm, pem)).toThrow(message);
  });
});

describe('a key with empty members', () => {
  it.each([null, '', []])('is used if those members are %j', async (empty) => {
    const unused = Object.fromEntries(['alg', 'use', 'key_ops', 'kid', 'crv', 'd', 'x5c'].map((name) => [name, empty]));
    const keys = keysOfSet(JSON.stringify({ keys: [empty, { ...(await exportJWK(rsa.publicKey)), ...unused }] }));
    for (const header of [{}, { kid: '' }, { kid: 'one' }]) {
      expect(checkToken(await sign('RS256', {}, header), keys, now)).toEqual({ sub: 'ada' });
    }
  });
});

describe('the name of a claim', () => {
  const claims = {
    'kubernetes.io': { namespace: 'shop', pod: { name: 'web' } },
    resource_access: { 'shop.example': { roles: ['admin'] }, shop: { roles: ['guest'] } },
    'a.b': 'whole',
    a: { b: 'nested', 'c.d': 'long', c: { d: 'short' } },
  };

  it.each([
    ['kubernetes.io.namespace', ['shop']],
    ['kubernetes.io.pod.name', ['web']],
    ['resource_access.shop.example.roles', ['admin']],
    ['resource_access.shop.roles', ['guest']],
    ['a.b', ['whole']],
    ['a.c.d', ['short']],
    ['kubernetes.io.constructor.name', []],
    ['kubernetes.namespace', []],
  ])('%s resolves to %j', (name, values) => expect(claimValues(claims, name)).toEqual(values));
});
