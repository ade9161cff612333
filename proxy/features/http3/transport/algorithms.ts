// The cryptography that Node does for the QUIC module: key exchange, which is three times as fast here, signatures, so that
// private keys stay out of the module's memory, and session tickets.

import {
  constants,
  createCipheriv,
  createDecipheriv,
  createECDH,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  encapsulate,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
} from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import type { ServedCertificate } from '#proxy/listeners/tls/tls-contexts.ts';

/** ChaCha20 comes first: WebAssembly has no instructions for AES, which then costs almost three times as much. */
export const suites: ReadonlyMap<number, string> = new Map([
  [0x1303, 'TLS_CHACHA20_POLY1305_SHA256'],
  [0x1301, 'TLS_AES_128_GCM_SHA256'],
  [0x1302, 'TLS_AES_256_GCM_SHA384'],
]);

/** Returns the shared secret, then our share. */
type KeyExchange = (share: Buffer) => Buffer[];

const groups: readonly (readonly [code: number, names: readonly string[], exchange: KeyExchange])[] = [
  [0x11ec, ['x25519mlkem768'], hybrid],
  [0x1d, ['x25519'], x25519],
  [0x17, ['prime256v1', 'secp256r1', 'p-256'], (share) => ecdh('prime256v1', share)],
  [0x18, ['secp384r1', 'p-384'], (share) => ecdh('secp384r1', share)],
  [0x19, ['secp521r1', 'p-521'], (share) => ecdh('secp521r1', share)],
];

/** As in OpenSSL, a list without suites of TLS 1.3 allows all of them. */
export function allowsSuite({ ciphers }: TlsContent, code: number): boolean {
  return ciphers.includes(suites.get(code) ?? '') || !ciphers.some((name) => name.startsWith('TLS_'));
}

/** Initial packets use this suite, so rustls needs it. If the port forbids it, it comes last and fails the handshake. */
const initialSuite = 0x1301;

/** The IANA numbers of the suites and groups of the port. */
export function algorithmCodes(content: TlsContent): number[] {
  const allowed = [...suites.keys()].filter((code) => allowsSuite(content, code));
  if (content.maxVersion !== 'TLSv1.3' || allowed.length === 0) return [];
  const chosen = content.curves.flatMap((curve) => groups.filter(([, names]) => names.includes(curve.toLowerCase())));
  return [...new Set([...allowed, initialSuite]), ...chosen.map(([code]) => code)];
}

/** The server's side of the TLS key exchange. Returns the shared secret followed by our share, or null for an invalid share. */
export function exchangeKeys(group: number, share: Buffer): Buffer | null {
  try {
    return Buffer.concat(groups.find(([code]) => code === group)?.[2](share) ?? []);
  } catch {
    return null;
  }
}

/** The DER that precedes the raw bytes of a public key. */
const x25519Prefix = Buffer.from('302a300506032b656e032100', 'hex');
const mlKemPrefix = Buffer.from('308204b2300b0609608648016503040402038204a100', 'hex');
const mlKemBytes = 1184;

function publicKeyOf(prefix: Buffer, bytes: Buffer): KeyObject {
  return createPublicKey({ key: Buffer.concat([prefix, bytes]), format: 'der', type: 'spki' });
}

function x25519(share: Buffer): [secret: Buffer, share: Buffer] {
  if (share.length !== 32) throw new RangeError('an X25519 key has 32 bytes');
  const { privateKey, publicKey } = generateKeyPairSync('x25519');
  const secret = diffieHellman({ privateKey, publicKey: publicKeyOf(x25519Prefix, share) });
  return [secret, publicKey.export({ format: 'der', type: 'spki' }).subarray(x25519Prefix.length)];
}

/** In X25519MLKEM768, ML-KEM comes first in both the secret and the shares. */
function hybrid(share: Buffer): Buffer[] {
  const [secret, ours] = x25519(share.subarray(mlKemBytes));
  const { sharedKey, ciphertext } = encapsulate(publicKeyOf(mlKemPrefix, share.subarray(0, mlKemBytes)));
  return [sharedKey, secret, ciphertext, ours];
}

function ecdh(curve: string, share: Buffer): Buffer[] {
  if (share[0] !== 4) throw new RangeError('TLS 1.3 only has uncompressed points');
  const ours = createECDH(curve);
  const publicKey = ours.generateKeys();
  return [ours.computeSecret(share), publicKey];
}

export interface Signer {
  /** The signature scheme of TLS. */
  readonly scheme: number;
  readonly sign: (message: Buffer) => Buffer;
}

/** TLS signature schemes, by the curve of a key or else by its type. */
const schemes: Readonly<Record<string, readonly [scheme: number, hash: string | null]>> = {
  rsa: [0x0804, 'sha256'],
  'rsa-pss': [0x0809, 'sha256'],
  prime256v1: [0x0403, 'sha256'],
  secp384r1: [0x0503, 'sha384'],
  secp521r1: [0x0603, 'sha512'],
  ed25519: [0x0807, null],
  ed448: [0x0808, null],
};

const signers = new WeakMap<ServedCertificate, Signer | null>();

/** The signer for handshakes with this certificate. Null if TCP would not serve the certificate either. */
export function signerOf(served: ServedCertificate): Signer | null {
  if (!signers.has(served)) signers.set(served, createSigner(served));
  return signers.get(served) ?? null;
}

function createSigner({ content }: ServedCertificate): Signer | null {
  try {
    createSecureContext({ cert: content.certificate, key: content.key, ca: [] });
    const key = createPrivateKey(content.key);
    const [scheme = 0, hash = null] =
      schemes[key.asymmetricKeyDetails?.namedCurve ?? key.asymmetricKeyType ?? ''] ?? [];
    const pss = { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST };
    return {
      scheme,
      sign: (message) => sign(hash, message, key.asymmetricKeyType?.startsWith('rsa') === true ? pss : key),
    };
  } catch {
    return null;
  }
}

const nonceBytes = 12;
const tagBytes = 16;

export function sealTicket(key: Buffer, session: Buffer): Buffer {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv('aes-256-gcm', key, nonce);
  return Buffer.concat([nonce, cipher.update(session), cipher.final(), cipher.getAuthTag()]);
}

/** Decrypts a session ticket. Null if the ticket was not sealed with this key. */
export function openTicket(key: Buffer, ticket: Buffer): Buffer | null {
  try {
    const cipher = createDecipheriv('aes-256-gcm', key, ticket.subarray(0, nonceBytes), { authTagLength: tagBytes });
    cipher.setAuthTag(ticket.subarray(-tagBytes));
    return Buffer.concat([cipher.update(ticket.subarray(nonceBytes, -tagBytes)), cipher.final()]);
  } catch {
    return null;
  }
}
