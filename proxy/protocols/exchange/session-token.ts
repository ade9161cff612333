// The token of a persistent session has the form `backend-server-endsAt`. The token holds all the state, so every proxy
// finds the same endpoint. It is not a credential: a client can change it, but only to reach another endpoint of the
// same rule.
//
// A cookie or header holds one token per backend, joined by dots. Rules of one host that have the same session name share
// the cookie, and would otherwise end each other's sessions. In a split, the first token that fits decides, so new tokens
// go to the end.

import { cookieOf } from './cookies.ts';
import type { HeaderList } from './headers.ts';

export interface SessionToken {
  readonly backend: string;
  /** A digest of the endpoint's address. */
  readonly server: string;
  /** When the session ends, in seconds since 1970. 0 means never. */
  readonly endsAt: number;
}

/** This many backends can share a session name. Older sessions are dropped. */
const maxTokens = 8;
const tokenForm = /^([0-9a-f]{8})-([0-9a-f]{16})-(\d{1,11})$/;

/** The tokens in a request whose sessions have not expired. */
export function sessionTokensOf(
  headers: HeaderList,
  place: { readonly in: 'cookie' | 'header'; readonly name: string; readonly stableName?: string | undefined },
): SessionToken[] {
  const read = (name: string): string => (place.in === 'cookie' ? cookieOf(headers, name) : (headers.get(name) ?? ''));
  const text = (place.stableName === undefined ? '' : read(place.stableName)) || read(place.name);
  const tokens: SessionToken[] = [];
  for (const part of text.split('.', maxTokens)) {
    const [, backend, server, end] = tokenForm.exec(part) ?? [];
    if (backend === undefined || server === undefined) continue;
    const endsAt = Number(end);
    if (endsAt === 0 || endsAt * 1000 > Date.now()) tokens.push({ backend, server, endsAt });
  }
  return tokens;
}

export function formatSessionTokens(tokens: readonly SessionToken[]): string {
  return tokens
    .slice(-maxTokens)
    .map(({ backend, server, endsAt }) => `${backend}-${server}-${endsAt}`)
    .join('.');
}

/** Whether `text` has the form that formatSessionTokens() returns. */
export function isSessionTokenList(text: string): boolean {
  return text.split('.').every((part) => tokenForm.test(part));
}
