// `auth-type: basic` as a Validator. Findings give line numbers of the Secret, never its content.

import { hashFault, isHash } from '#proxy/filters/schemas.ts';
import { failingDifference, type Keys, placeholderIn } from '../keys.ts';
import type { FilterFields } from '../origins.ts';
import { quoted } from '../values.ts';

export function readBasicAuth(keys: Keys): FilterFields | null {
  if (!keys.has('auth-type')) {
    keys.unused(
      ['auth-secret', 'auth-secret-type', 'auth-realm'],
      'no password is required without `auth-type: basic`',
    );
    return null;
  }
  if (keys.choice('auth-type', ['basic', 'digest']) === 'digest') {
    const remedy = 'use `basic` over HTTPS, with a Secret made by `htpasswd -B`';
    keys.setVerdict('auth-type', 'unsupported', `digest authentication is not available; ${remedy}`);
    return null;
  }
  if (!keys.has('auth-secret'))
    keys.setVerdict('auth-type', 'invalid', 'has no users; name their Secret in `auth-secret`');
  const isMap = keys.choice('auth-secret-type', ['auth-file', 'auth-map']) === 'auth-map';
  const entries = keys.entries('auth-secret', 'Secret');
  const placeholder = placeholderIn(entries ?? {});
  const users = placeholder === undefined ? usableUsers(keys, linesOf(keys, entries, isMap)) : [`# ${placeholder}`];
  // The Validator refuses an empty text, but an empty file is valid and admits nobody.
  return { name: 'basic-auth', kind: 'Validator', basicAuth: { users: users.join('\n') || '#', ...realmOf(keys) } };
}

function linesOf(keys: Keys, entries: ReturnType<Keys['entries']>, isMap: boolean): string[] {
  if (entries === undefined) return [];
  if (isMap) return Object.entries(entries).map(([user, hash]) => `${user}:${hash.trim()}`);
  if (entries['auth'] === undefined) {
    const remedy = 'store the output of `htpasswd` there, or set `auth-secret-type: auth-map`';
    keys.setVerdict('auth-secret', 'invalid', `names a Secret without the key \`auth\`; ${remedy}`);
  }
  return entries['auth']?.split(/\r\n?|\n/) ?? [];
}

/** As in nginx, a bad line only affects its own user, and a value is never taken as a cleartext password. */
function usableUsers(keys: Keys, lines: readonly string[]): string[] {
  const users: string[] = [];
  const seen = new Set<string>();
  const unusable: number[] = [];
  for (const [index, line] of lines.entries()) {
    const [name = '', hash = ''] = line.trim().split(/[:\r\n]/, 2);
    if (name === '' || name.startsWith('#') || seen.has(name)) continue;
    if (line.includes(':')) seen.add(name);
    if ((isHash(hash) || hash.startsWith('{PLAIN}')) && hashFault(hash) === null) users.push(`${name}:${hash}`);
    else unusable.push(index + 1);
  }
  if (unusable.length > 0) {
    const where = `${unusable.length === 1 ? 'line' : 'lines'} ${unusable.slice(0, 8).join(', ')}`;
    const message = `the Secret has no supported password hash on ${where}; only the other users can log in until you create one with \`htpasswd -B\``;
    keys.setVerdict('auth-secret', 'differs', message);
  }
  return users;
}

function realmOf(keys: Keys): { realm?: string } {
  const configured = keys.text('auth-realm');
  if (configured === undefined) return {};
  const realm = configured
    .replaceAll('"', "'")
    .replaceAll(/[^ -[\]-~]/gu, '?')
    .slice(0, 128);
  if (realm !== configured) keys.setVerdict('auth-realm', 'differs', `the realm is sent as ${quoted(realm)}`);
  if (realm === 'off') keys.setVerdict('auth-realm', 'differs', failingDifference('a password is still required'));
  return { realm };
}
