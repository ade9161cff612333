// Verifies passwords against an htpasswd file or an LDAP directory. Slow hashes run on another thread.

import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { isPassword, isSlow } from '#proxy/toolkit/credentials/passwords/password-hash.ts';
import { slowHashes } from '#proxy/toolkit/credentials/passwords/slow-hashes.ts';
import { readUsers, type Users, usersFrom } from '#proxy/toolkit/credentials/passwords/user-file.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { parsedOnce } from '#proxy/common/primitives/parsed-once.ts';
import { CustomDataError } from '#proxy/toolkit/shared-data/custom-data.ts';
import { listText } from '#proxy/common/primitives/text/file-text.ts';
import { expiryIn } from '#proxy/common/process/expiry.ts';
import { type BasicAuthSpec, sourceOfFile, sourceOfPrefix } from './basic-auth-schema.ts';
import { LdapDirectory } from './ldap/directory.ts';
import { usersInData } from './user-lists.ts';
import type { Verdict } from './verdicts.ts';

export interface PasswordVerdict extends Verdict {
  /** The name of the account, if the source accepts several spellings of it. */
  readonly name?: string;
}

/** Returns the result, or a function that looks it up and resolves to null if that fails. */
export type PasswordSource = (user: string, password: string) => boolean | (() => Promise<PasswordVerdict | null>);

/** Throws when the users cannot be read. */
export function passwordSource(spec: BasicAuthSpec, scope: FilterScope): PasswordSource {
  const { mode, ldap } = spec;
  if (mode !== 'LDAP') return inFile(usersOf(spec, scope));
  if (ldap === undefined) throw new Error('`basicAuth.ldap` is missing');
  const directory = new LdapDirectory(ldap, scope);
  const cacheMs = durationMs(ldap.cacheDuration);
  return (user, password) => async () => {
    const name = await directory.logIn(user, password);
    if (name === null) return null;
    const until = expiryIn(cacheMs);
    return name === false ? { isGood: false, until } : { isGood: true, until, name };
  };
}

function inFile(users: Users): PasswordSource {
  return (user, password) => {
    const stored = users.get(user);
    if (stored === undefined) return false;
    if (!isSlow(stored)) return isPassword(password, stored);
    return async () => {
      const isGood = await slowHashes.isPassword(users, password, stored);
      // The result never expires, because a change of users rebuilds the filter.
      return isGood === null ? null : { isGood, until: expiryIn(Infinity) };
    };
  };
}

const usersOfFile = parsedOnce(readUsers);
const usersOfData = parsedOnce((text) => usersFrom(usersInData(text)));

function usersOf({ users = '', userFile = '', etcdPrefix = '' }: BasicAuthSpec, scope: FilterScope): Users {
  const file = sourceOfFile(userFile);
  const data = sourceOfPrefix(etcdPrefix);
  if (data === null) {
    const bytes = scope.bytes(file === null ? users : { valueFrom: file });
    return usersOfFile(listText(bytes, { name: `\`basicAuth.${file === null ? 'users' : 'userFile'}\`` }).text);
  }
  try {
    return usersOfData(scope.value({ valueFrom: data }));
  } catch (error) {
    if (!(error instanceof CustomDataError)) throw error;
    throw new Error(`\`basicAuth.etcdPrefix\` ${error.message}`, { cause: error });
  }
}
