// Reads and checks the users of basic authentication, for both the operator and the proxy.

import type { ValueFinding } from '#proxy/common/contract/filter-schema.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import { isDes } from '#proxy/toolkit/credentials/passwords/password-hash.ts';
import { faultOf, type UserEntry, userLines, usersFrom } from '#proxy/toolkit/credentials/passwords/user-file.ts';
import { parsedOnce } from '#proxy/common/primitives/parsed-once.ts';
import { CustomDataError, entryPlace, readEntries } from '#proxy/toolkit/shared-data/custom-data.ts';
import { fileText, listText, saveAsUtf8 } from '#proxy/common/primitives/text/file-text.ts';

/** Users as Easegress stores them in etcd: `{key, username, password}`, in which `username` may be missing. */
export function* usersInData(text: string): Iterable<UserEntry> {
  for (const [name, { key = name, username = key, password = '' }] of readEntries(text)) {
    yield { name: username, password, place: () => entryPlace(text, name) };
  }
}

const maxLinesShown = 4;

/** `entries` may throw while they are read. */
export function checkUsers(entries: Iterable<UserEntry>): (readonly [message: string, code?: 'SuspiciousValue'])[] {
  try {
    const list = [...entries];
    const faults = list.filter((entry) => faultOf(entry) !== null).slice(0, maxLinesShown);
    const warnings = faults.map((entry) => `has an entry ${entry.place()} that is skipped, because ${faultOf(entry)}`);
    const users = usersFrom(list);
    const weak = list.find(({ name }) => isDes(users.get(name) ?? ''));
    if (weak !== undefined) {
      const remedy = 'create a new one with `htpasswd -B`, or put `{PLAIN}` before it if it is a cleartext password';
      warnings.push(`has a DES hash ${weak.place()}, which checks only the first 8 bytes of a password; ${remedy}`);
    }
    return warnings.map((message) => [message, 'SuspiciousValue']);
  } catch (error) {
    if (error instanceof CustomDataError) return [[error.message]];
    throw error;
  }
}

export function passwordsInFile(text: string): string[] {
  return passwordsOf(userLines(text));
}

/** Data that cannot be read has an error of its own. */
export function passwordsInData(text: string): string[] {
  try {
    return passwordsOf(usersInData(text));
  } catch (error) {
    if (error instanceof CustomDataError) return [];
    throw error;
  }
}

function passwordsOf(entries: Iterable<UserEntry>): string[] {
  return Array.from(entries, ({ password }) => password.replace(/^\{PLAIN\}/, ''));
}

export const checkUserFile = parsedOnce((base64): ValueFinding[] => {
  const { text, skipped } = listText(Buffer.from(base64, 'base64'));
  const findings = checkUsers(userLines(text));
  if (skipped.length === 0) return findings;
  const lines = someOf(skipped.map(String), 5).join(', ');
  return [
    [`is not UTF-8 on line ${lines}, so the user there cannot log in; ${saveAsUtf8}`, 'SuspiciousValue'],
    ...findings,
  ];
});
export const checkUserData = parsedOnce((base64) => checkUsers(usersInData(fileText(Buffer.from(base64, 'base64')))));
