// Reads thrown values, which need not be errors.

export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  // A connection to a name with several addresses fails with a code but no message.
  return error.message || codeOf(error);
}

/** Node's code for an error, such as `ENOENT`; `` if it has none. */
export function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}

export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

/** `fetch` and HTTP/2 streams wrap the error that says what happened in one of their own. */
export function rootCause(error: unknown): unknown {
  return error instanceof Error && error.cause instanceof Error ? rootCause(error.cause) : error;
}
