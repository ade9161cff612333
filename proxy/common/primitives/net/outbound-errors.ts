// Explains failed calls to servers that filters depend on. Node's own messages for the common failures are empty, say only
// "aborted", or quote OpenSSL internals.

import { messageOf } from '../errors.ts';

/** Node's own message for these recommends a flag that users of the gateway cannot pass. */
const unknownAuthority: ReadonlySet<unknown> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

/** Returns the error itself if its message is clear. `caRemedy` says how to trust a private CA. */
export function explained(
  error: unknown,
  signal?: AbortSignal,
  caRemedy = "name the CA's PEM file in the proxy's environment variable `NODE_EXTRA_CA_CERTS`",
): unknown {
  if (error instanceof Error && 'code' in error && unknownAuthority.has(error.code)) {
    return new Error(`the server's certificate is not trusted (${error.message.split(';', 1)[0]}); ${caRemedy}`, {
      cause: error,
    });
  }
  const reason = reasonOf(error, signal?.reason);
  return reason === null ? error : new Error(reason, { cause: error });
}

function reasonOf(error: unknown, abortReason: unknown): string | null {
  if (abortReason instanceof Error && abortReason.name === 'TimeoutError') return 'the request timed out';
  // The host has several addresses, and all of them failed.
  if (error instanceof AggregateError) return error.errors.map(messageOf).join(', ');
  if (!(error instanceof Error)) return null;
  if (error.message.includes('wrong version number')) return 'the server does not use TLS on this port; check the port';
  return error.message === 'aborted' && abortReason === undefined
    ? 'the server closed the connection during its response'
    : null;
}

export function statusError(status: number): Error {
  const fact = `the server responds with ${status}`;
  if (status >= 300 && status < 400) return new Error(`${fact}; redirects are not followed, so use the final URL`);
  return new Error(status === 401 ? `${fact}; check the URL and the credentials that the gateway sends` : fact);
}
