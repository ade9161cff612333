// The token of a persistent session: `backend-server-end`. It holds all the state, so every proxy finds the same endpoint. It
// is not a credential: a client can change it, but only to reach another endpoint of the same rule.

import { cookieOf } from './cookies.ts';
import type { HeaderList } from './headers.ts';

export interface SessionToken {
  readonly backend: string;
  /** A digest of the endpoint's address. */
  readonly server: string;
  /** Seconds since 1970; 0 = never. */
  readonly endsAt: number;
}

export const sessionTokenForm = /^([0-9a-f]{8})-([0-9a-f]{16})-(\d{1,11})$/;

/** Reads the token of a persistent session. Null if the request has no token, or if its session has ended. */
export function sessionTokenOf(
  headers: HeaderList,
  place: { readonly in: 'cookie' | 'header'; readonly name: string },
): SessionToken | null {
  const text = place.in === 'cookie' ? cookieOf(headers, place.name) : (headers.get(place.name) ?? '');
  const [, backend, server, end] = sessionTokenForm.exec(text) ?? [];
  if (backend === undefined || server === undefined) return null;
  const endsAt = Number(end);
  return endsAt === 0 || endsAt * 1000 > Date.now() ? { backend, server, endsAt } : null;
}

export function formatSessionToken({ backend, server, endsAt }: SessionToken): string {
  return `${backend}-${server}-${endsAt}`;
}
