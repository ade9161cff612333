// Users with their stored passwords, as `htpasswd` writes them: `name:hash` on each line.

import { hashFault, isHash } from './password-hash.ts';

/** Stored password by name. */
export type Users = ReadonlyMap<string, string>;

/** The message is appended to the field name, and never quotes the file. */
export class UserFileError extends Error {}

export interface UserEntry {
  readonly name: string;
  readonly password: string;
  /** Locates the user in messages, as in `on line 3`. */
  readonly place: () => string;
}

export function readUsers(text: string): Users {
  return usersFrom(userLines(text));
}

export function* userLines(text: string): Iterable<UserEntry> {
  for (const [index, indented] of text
    .replace(/^\uFEFF/, '')
    .split(/\r\n?|\n/)
    .entries()) {
    const line = indented.trim();
    if (line === '' || line.startsWith('#')) continue;
    const colon = line.indexOf(':');
    if (colon < 1) throw new UserFileError(`has no \`name:hash\` on line ${index + 1}, as htpasswd writes it`);
    yield { name: line.slice(0, colon), password: line.slice(colon + 1), place: () => `on line ${index + 1}` };
  }
}

export function usersFrom(entries: Iterable<UserEntry>): Users {
  const users = new Map<string, string>();
  for (const { name, password, place } of entries) {
    const stored = storedPassword(password);
    const fault = hashFault(stored);
    if (fault !== null) throw new UserFileError(`has a user ${place()} whose password ${fault}`);
    // As in Apache, the first entry for a name wins.
    if (!users.has(name)) users.set(name, stored);
  }
  return users;
}

/**
 * A hash may be followed by `:comment` (nginx), or have its dollar signs doubled (Docker Compose). If it were not
 * recognized, it would count as a cleartext password. Cleartext passwords are left unchanged.
 */
function storedPassword(text: string): string {
  const field = (text.split(':', 1)[0] ?? '').trim();
  return [field, field.replaceAll('$$', '$')].find(isHash) ?? text;
}
