// Classifies failed TLS handshakes for the metric. The rate-limited log has the detailed error of OpenSSL.

/** `refused`: invalid client certificate; `distrusted`: the client rejects ours; `crowded`: too many handshakes. */
export const handshakeFailures = [
  'timeout',
  'crowded',
  'closed',
  'not-tls',
  'version',
  'parameters',
  'alpn',
  'no-certificate',
  'refused',
  'distrusted',
  'policy',
  'other',
] as const;

export type HandshakeFailure = (typeof handshakeFailures)[number];

/** By error code of Node's `tlsClientError`. */
export function failureOf(code: string): HandshakeFailure {
  const known = byCode[code];
  if (known !== undefined) return known;
  if (/ALERT_(?:UNKNOWN_CA|CERTIFICATE|BAD_CERTIFICATE|UNSUPPORTED_CERTIFICATE)/.test(code)) return 'distrusted';
  if (/ALERT_PROTOCOL_VERSION|VERSION_TOO_LOW|UNSUPPORTED_PROTOCOL/.test(code)) return 'version';
  return 'other';
}

const byCode: Readonly<Record<string, HandshakeFailure>> = {
  ERR_TLS_HANDSHAKE_TIMEOUT: 'timeout',
  ECONNRESET: 'closed',
  EPIPE: 'closed',
  ERR_SSL_UNEXPECTED_EOF_WHILE_READING: 'closed',
  ERR_SSL_WRONG_VERSION_NUMBER: 'not-tls',
  ERR_SSL_HTTP_REQUEST: 'not-tls',
  ERR_SSL_HTTPS_PROXY_REQUEST: 'not-tls',
  ERR_SSL_PACKET_LENGTH_TOO_LONG: 'not-tls',
  ERR_SSL_BAD_RECORD_TYPE: 'not-tls',
  ERR_SSL_UNEXPECTED_MESSAGE: 'not-tls',
  ERR_SSL_LENGTH_MISMATCH: 'not-tls',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'version',
  ERR_SSL_NO_SHARED_CIPHER: 'parameters',
  ERR_SSL_NO_SUITABLE_KEY_SHARE: 'parameters',
  ERR_SSL_NO_SUITABLE_GROUPS: 'parameters',
  ERR_SSL_NO_SHARED_SIGNATURE_ALGORITHMS: 'parameters',
  ERR_SSL_NO_SUITABLE_SIGNATURE_ALGORITHM: 'parameters',
  ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE: 'parameters',
  ERR_SSL_NO_APPLICATION_PROTOCOL: 'alpn',
};
