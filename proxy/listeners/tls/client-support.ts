// Tells from a ClientHello which types of key the client can use. OpenSSL could choose among certificates itself, but
// Node gives it only one certificate of the context that SNI selects.

import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import type { KeyType } from '#proxy/common/primitives/crypto/key-type.ts';
import { offerIn } from './client-hello.ts';

export type KeySupport = (type: KeyType) => boolean;

interface Needs {
  /** Signature schemes of TLS 1.3 (RFC 8446 4.2.3). */
  readonly schemes: readonly number[];
  /** Further schemes that TLS 1.2 allows. */
  readonly older?: readonly number[];
  /** In TLS 1.2, the curve of the key must be among the client's groups (RFC 8422 5.1). */
  readonly group?: number;
}

const ecdsa = [0x0403, 0x0503, 0x0603];
const needs: Partial<Record<KeyType, Needs>> = {
  rsa: { schemes: [0x0804, 0x0805, 0x0806], older: [0x0401, 0x0501, 0x0601] },
  'rsa-pss': { schemes: [0x0809, 0x080a, 0x080b] },
  prime256v1: { schemes: [0x0403], older: ecdsa, group: 23 },
  secp384r1: { schemes: [0x0503], older: ecdsa, group: 24 },
  secp521r1: { schemes: [0x0603], older: ecdsa, group: 25 },
  ed25519: { schemes: [0x0807] },
};

/** The numbers of TLS 1.2 suites, by the end of OpenSSL's name. The last column is for RSA without ECDHE. */
const suites: readonly (readonly [cipher: string, ecdsa: number, rsa: number, plainRsa?: number])[] = [
  ['AES128-GCM-SHA256', 0xc02b, 0xc02f, 0x9c],
  ['AES256-GCM-SHA384', 0xc02c, 0xc030, 0x9d],
  ['CHACHA20-POLY1305', 0xcca9, 0xcca8],
  ['AES128-SHA256', 0xc023, 0xc027, 0x3c],
  ['AES256-SHA384', 0xc024, 0xc028],
  ['AES128-SHA', 0xc009, 0xc013, 0x2f],
  ['AES256-SHA', 0xc00a, 0xc014, 0x35],
];
const tls13 = 0x0304;

/** For TLS 1.3, where only the client's signature schemes matter. */
export function supportBySchemes(offered: readonly number[]): KeySupport {
  return (type) => needs[type]?.schemes.some((scheme) => offered.includes(scheme)) ?? false;
}

/** `hello` has the records of a complete ClientHello. */
export function supportByClientHello(hello: Buffer, port: Pick<TlsContent, 'maxVersion' | 'ciphers'>): KeySupport {
  const offer = offerIn(hello);
  if (port.maxVersion === 'TLSv1.3' && offer.versions.includes(tls13)) return supportBySchemes(offer.schemes);
  return (type) => suitsTls12(type, offer, port.ciphers);
}

function suitsTls12(type: KeyType, offer: ReturnType<typeof offerIn>, ciphers: readonly string[]): boolean {
  const { schemes = [], older = [], group } = needs[type] ?? {};
  if (![...schemes, ...older].some((scheme) => offer.schemes.includes(scheme))) return false;
  if (group !== undefined && offer.groups.length > 0 && !offer.groups.includes(group)) return false;
  const isShared = (name: string, suite = -1): boolean => offer.suites.includes(suite) && ciphers.includes(name);
  return suites.some(([cipher, withEcdsa, withRsa, plainRsa]) =>
    type.startsWith('rsa')
      ? isShared(`ECDHE-RSA-${cipher}`, withRsa) || isShared(cipher, plainRsa)
      : isShared(`ECDHE-ECDSA-${cipher}`, withEcdsa),
  );
}
