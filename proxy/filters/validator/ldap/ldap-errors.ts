// Interprets failed LDAP logins. `ldapts` describes result codes (RFC 4511 4.1.9), but names no remedy.

import { explained } from '#proxy/common/primitives/net/outbound-errors.ts';

/**
 * Locked account (389 Directory Server), no such entry, invalid name, account without a password, wrong password, no
 * right to log in, disabled account.
 */
const userCodes: ReadonlySet<number | null> = new Set([19, 32, 34, 48, 49, 50, 53]);

const needsTls = 'it requires TLS; remove `skipTLS`';
const meanings: Readonly<Record<number, string>> = {
  2: 'it may not support StartTLS; enable it there, or set `useSSL` with port 636',
  8: needsTls,
  10: 'it refers to another server; correct `baseDN`, or set `host` to that server',
  13: needsTls,
  51: 'it is busy',
  52: 'it is unavailable',
  53: 'it refuses the login; the account may be disabled',
};

const needsAccount = 'set `search.bindDN` to an account that may search `baseDN`';
const refusedAccount = 'it refuses the account that searches; check `search.bindDN` and `search.bindPassword`';
/** Meanings of result codes when the gateway's own account binds and searches. */
const searchMeanings: Readonly<Record<number, string>> = {
  1: needsAccount,
  19: refusedAccount,
  32: `\`baseDN\` does not exist or is hidden; correct it, or ${needsAccount}`,
  34: '`baseDN` or `search.bindDN` is not a valid name; write it like `ou=people,dc=example,dc=com`',
  48: needsAccount,
  49: refusedAccount,
  50: needsAccount,
  53: needsAccount,
};

/** The LDAP result code of an error. Null if the directory has not responded. */
export function resultCode(error: unknown): number | null {
  return error instanceof Error && 'code' in error && typeof error.code === 'number' ? error.code : null;
}

/** Whether the directory works and has refused the login of this user. */
export function isUserError(error: unknown): boolean {
  return userCodes.has(resultCode(error));
}

/** Interprets a failed anonymous search for the base entry. Null if the error says nothing about that entry. */
export function baseProblem(error: unknown): string | null {
  const code = resultCode(error);
  if (code === 34) return 'is not a valid name; write it like `ou=people,dc=example,dc=com`';
  return code === 32 ? 'does not exist, or is hidden from anonymous clients; correct it if nobody can log in' : null;
}

export function explainedLdap(error: unknown, step: 'login' | 'search' = 'login'): unknown {
  const code = resultCode(error);
  if (code === null || !(error instanceof Error)) return explained(error, undefined, 'set `rootCertBase64` to its CA');
  // The message is the directory's, or else the library's description of the code. Active Directory ends it with NUL.
  const detail = error.message.replace(/[\s\p{Cc}]*Code: 0x\w+$/u, '');
  const meaning = (step === 'search' ? searchMeanings[code] : undefined) ?? meanings[code] ?? 'see its log';
  return new Error(`the directory responds with code ${code}${detail === '' ? '' : ` (${detail})`}: ${meaning}`, {
    cause: error,
  });
}
