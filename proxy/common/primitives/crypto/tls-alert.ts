// Tells a TLS 1.3 client why its certificate was refused. Node verifies only after the handshake and can then only
// close, without giving a reason. This module builds the missing record: a fatal alert (RFC 8446 6.2) under the
// server's application key, which ends the connection. It must be the first record under that key, so no data or ticket
// may have been sent. With TLS 1.2 the keys are not available, and the client gets a close_notify.

import { createCipheriv, createHmac, type CipherGCMTypes } from 'node:crypto';

/** RFC 8446 6. */
const alert = {
  badCertificate: 42,
  unsupportedCertificate: 43,
  certificateRevoked: 44,
  certificateExpired: 45,
  certificateUnknown: 46,
  unknownCa: 48,
  certificateRequired: 116,
} as const;

/** Maps an OpenSSL verification error to an alert; `` = there was no certificate. */
export function alertFor(finding: string): number {
  switch (finding) {
    case '':
      return alert.certificateRequired;
    case 'CERT_HAS_EXPIRED':
    case 'CERT_NOT_YET_VALID':
      return alert.certificateExpired;
    case 'CERT_REVOKED':
      return alert.certificateRevoked;
    case 'INVALID_PURPOSE':
      return alert.unsupportedCertificate;
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
    case 'SELF_SIGNED_CERT_IN_CHAIN':
    case 'UNABLE_TO_GET_ISSUER_CERT':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
      return alert.unknownCa;
    case 'UNABLE_TO_GET_CRL':
    case 'CRL_HAS_EXPIRED':
    case 'CRL_NOT_YET_VALID':
      return alert.certificateUnknown;
    default:
      return alert.badCertificate;
  }
}

const label = 'SERVER_TRAFFIC_SECRET_0 ';

/** The server's secret, from a line of Node's `keylog` event; null for any other line. */
export function serverSecret(line: Buffer): Buffer | null {
  if (line.toString('latin1', 0, label.length) !== label) return null;
  const hex = line.toString('latin1').trimEnd();
  return Buffer.from(hex.slice(hex.lastIndexOf(' ') + 1), 'hex');
}

interface Suite {
  readonly hash: 'sha256' | 'sha384';
  readonly cipher: CipherGCMTypes | 'chacha20-poly1305';
  readonly keyBytes: number;
}

const suites: Readonly<Record<string, Suite>> = {
  TLS_AES_128_GCM_SHA256: { hash: 'sha256', cipher: 'aes-128-gcm', keyBytes: 16 },
  TLS_AES_256_GCM_SHA384: { hash: 'sha384', cipher: 'aes-256-gcm', keyBytes: 32 },
  TLS_CHACHA20_POLY1305_SHA256: { hash: 'sha256', cipher: 'chacha20-poly1305', keyBytes: 32 },
};

const tagBytes = 16;

/** The whole record, or null for an unsupported cipher suite. `cipher` is the suite's RFC name. */
export function fatalAlert(secret: Buffer, cipher: string, description: number): Buffer | null {
  const suite = suites[cipher];
  if (suite === undefined) return null;
  const key = expandLabel(suite.hash, secret, 'key', suite.keyBytes);
  // The sequence number is 0, so the nonce is the vector itself (RFC 8446 5.3).
  const nonce = expandLabel(suite.hash, secret, 'iv', 12);
  // Level fatal, the description, and the type of the content: alert (RFC 8446 5.2).
  const inner = Buffer.from([2, description, 21]);
  const head = Buffer.from([23, 3, 3, 0, inner.length + tagBytes]);
  const sealed =
    suite.cipher === 'chacha20-poly1305'
      ? createCipheriv(suite.cipher, key, nonce, { authTagLength: tagBytes })
      : createCipheriv(suite.cipher, key, nonce, { authTagLength: tagBytes });
  sealed.setAAD(head, { plaintextLength: inner.length });
  return Buffer.concat([head, sealed.update(inner), sealed.final(), sealed.getAuthTag()]);
}

/** HKDF-Expand-Label with an empty context (RFC 8446 7.1). One block is enough for the lengths needed here. */
function expandLabel(hash: Suite['hash'], secret: Buffer, name: string, bytes: number): Buffer {
  const text = Buffer.from(`tls13 ${name}`, 'latin1');
  const info = Buffer.concat([Buffer.from([0, bytes, text.length]), text, Buffer.from([0, 1])]);
  return createHmac(hash, secret).update(info).digest().subarray(0, bytes);
}
