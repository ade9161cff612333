// Explains failed calls to servers that filters depend on. Node's own messages for the common failures are empty, say only
// "aborted", or quote OpenSSL internals.

import { codeOf, messageOf } from '../errors.ts';

/** Node's own message for these recommends a flag that users of the gateway cannot pass. */
const unknownAuthority: ReadonlySet<unknown> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

const systemCaRemedy = "name the CA's PEM file in `SSL_CERT_FILE` (chart: `extraCaCerts`)";

/** How a call fails in a network that only lets an HTTP proxy out. */
const blocked = /^(?:ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ECONNRESET|ENETUNREACH|EHOSTUNREACH|ETIMEDOUT|EPERM|ABORT_ERR)$/;

export class ForbiddenAddress extends Error {
  constructor(host: string) {
    super(
      `${host} is a forbidden address; use another one, or allow it with \`--allow-upstreams\` (chart: \`proxy.allowUpstreams\`)`,
    );
  }
}

/**
 * Corrects the message in place, because the error is on its way to other listeners. `advice` is for a server that cannot
 * be reached. `hasOwnCa` says that the call does not use the system's CAs.
 */
export function addRemedy(error: Error, advice: string, hasOwnCa = false): void {
  if (unknownAuthority.has(codeOf(error)))
    error.message = `${withoutRemedy(error)}; ${hasOwnCa ? 'check the CA that is configured for this server' : systemCaRemedy}`;
  if (advice === '' || adviceOf(error) !== '' || !blocked.test(codeOf(error))) return;
  const first: unknown = error instanceof AggregateError ? error.errors[0] : error;
  Object.assign(error, { advice, message: messageOf(first) + advice });
}

/** What `addRemedy` has appended, for callers that replace the message of a timeout. */
export function adviceOf(error: unknown): string {
  return error instanceof Error && 'advice' in error ? String(error.advice) : '';
}

/** Returns the error itself if its message is clear. `caRemedy` says how to trust a private CA. */
export function explained(error: unknown, signal?: AbortSignal, caRemedy = systemCaRemedy): unknown {
  if (error instanceof Error && unknownAuthority.has(codeOf(error)))
    return new Error(`the server's certificate is not trusted (${withoutRemedy(error)}); ${caRemedy}`, {
      cause: error,
    });
  const reason = reasonOf(error, signal?.reason);
  return reason === null ? error : new Error(reason + adviceOf(error), { cause: error });
}

function withoutRemedy({ message }: Error): string {
  return message.split(';', 1)[0] ?? '';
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
