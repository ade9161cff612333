// Interprets failed LDAP logins. `ldapts` reports result codes (RFC 4511 4.1.9) as little more than `Code: 0xd`.

import { explained } from '#proxy/primitives/outbound-errors.ts';

/** Locked account (389 Directory Server), no such entry, invalid name, account without a password, wrong password. */
const userCodes: ReadonlySet<unknown> = new Set([19, 32, 34, 48, 49]);

const needsTls = 'it requires TLS; remove `skipTLS`';
const meanings: Readonly<Record<number, string>> = {
  2: 'it may not support StartTLS; enable it there, or set `useSSL` with port 636',
  8: needsTls,
  13: needsTls,
  51: 'it is busy',
  52: 'it is unavailable',
  53: 'it refuses the login; the account may be disabled',
};

/** Whether the directory works and has refused this user. */
export function isUserError(error: unknown): boolean {
  return error instanceof Error && 'code' in error && userCodes.has(error.code);
}

/** Interprets a failed anonymous search for the base entry. Null if the error says nothing about that entry. */
export function baseProblem(error: unknown): string | null {
  const code = error instanceof Error && 'code' in error ? error.code : null;
  if (code === 34) return 'is not a valid name; write it like `ou=people,dc=example,dc=com`';
  return code === 32 ? 'does not exist, or is hidden from anonymous clients; correct it if nobody can log in' : null;
}

export function explainedLdap(error: unknown): unknown {
  if (!(error instanceof Error && 'code' in error && typeof error.code === 'number')) {
    return explained(error, undefined, 'set `rootCertBase64` to its CA');
  }
  const detail = error.message.replace(/\s*Code: 0x\w+$/, '');
  const result = `the directory responds with code ${error.code}${detail === '' ? '' : ` (${detail})`}`;
  return new Error(`${result}: ${meanings[error.code] ?? 'see its log'}`, { cause: error });
}
