// Users with their stored passwords, as `htpasswd` writes them: `name:hash` on each line.

import { hashFault, isHash } from './password-hash.ts';

/** Stored password by name. */
export type Users = ReadonlyMap<string, string>;

/** The message follows the name of the field, and shows names but no passwords. */
export class UserFileError extends Error {}

export function readUsers(text: string): Users {
  const users = new Map<string, string>();
  for (const [index, indented] of text
    .replace(/^\uFEFF/, '')
    .split(/\r\n?|\n/)
    .entries()) {
    const line = indented.trim();
    if (line === '' || line.startsWith('#')) continue;
    const colon = line.indexOf(':');
    if (colon < 1) throw new UserFileError(`has no \`name:hash\` on line ${index + 1}, as htpasswd writes it`);
    addUser(users, line.slice(0, colon), line.slice(colon + 1), `on line ${index + 1}`);
  }
  return users;
}

/** `place` locates the user in error messages. */
export function addUser(users: Map<string, string>, name: string, text: string, place: string): void {
  const stored = storedPassword(text);
  const fault = hashFault(stored);
  if (fault !== null) throw new UserFileError(`has a user ${place} whose password ${fault}`);
  // As in Apache, the first entry for a name wins.
  if (!users.has(name)) users.set(name, stored);
}

/**
 * A hash may be followed by `:comment` (nginx), or have its dollar signs doubled (Docker Compose). If it were not
 * recognized, it would count as a cleartext password. Those are left unchanged.
 */
function storedPassword(text: string): string {
  const field = (text.split(':', 1)[0] ?? '').trim();
  return [field, field.replaceAll('$$', '$')].find(isHash) ?? text;
}
