// A session, and its packed form. The groups of a user appear in the ID token, the claims and often the access token,
// each time in base64. Once they are decoded, compression stores them only once.

import { deflateRawSync, inflateRawSync } from 'node:zlib';

export interface Session {
  readonly accessToken: string;
  /** `` for providers that only support OAuth 2. */
  readonly idToken: string;
  /** JSON in base64. */
  readonly userInfo: string;
  /** The names of the claims of `idToken` that UserInfo has given too. Older cookies lack this field. */
  readonly sharedClaims?: readonly string[] | undefined;
  /** When the user logged in. Use loginTimeOf(), because older cookies lack this field. */
  readonly loginAt?: number;
  /** When the session expires unless it is refreshed, in milliseconds since 1970. */
  readonly until: number;
  /** The tokens are refreshed by the first request between `at` and `until`. */
  readonly refresh?: { readonly token: string; readonly at: number; readonly until: number };
  /** Set until UserInfo has responded for these tokens. */
  readonly pendingUserInfo?: PendingUserInfo | undefined;
}

export interface PendingUserInfo {
  /** UserInfo has failed ever since the login, so the session has none of its claims. Otherwise it has the former ones. */
  readonly isMissing: boolean;
  /** The ID token came with the current access token, so its claims win over those of UserInfo. */
  readonly hasNewIdToken: boolean;
}

/** Refreshing early keeps a token from expiring on its way to the server. */
export const refreshAheadMs = 30_000;

/** When the session is no longer valid, and can no longer be refreshed. */
export function endOf({ until, refresh }: Session): number {
  return Math.max(until, refresh?.until ?? 0);
}

/** A refresh of the `tokens` also asks UserInfo. */
export type RefreshKind = 'tokens' | 'userInfo';

/** What the provider must be asked for now, if anything. */
export function dueRefreshOf({ refresh, pendingUserInfo }: Session): RefreshKind | null {
  if (refresh !== undefined && Date.now() >= refresh.at) return 'tokens';
  return pendingUserInfo === undefined ? null : 'userInfo';
}

/** The parts of a JSON Web Token with its payload decoded, or any other token as it is. */
type PackedToken = string | readonly string[];

type Packed = readonly [rest: Session, accessToken: PackedToken, idToken: PackedToken, claims: string];

export function packSession(session: Session): Buffer {
  const packed: Packed = [
    { ...session, accessToken: '', idToken: '', userInfo: '' },
    packToken(session.accessToken),
    packToken(session.idToken),
    Buffer.from(session.userInfo, 'base64').toString('latin1'),
  ];
  return deflateRawSync(JSON.stringify(packed));
}

/** `bytes` must come from a sealed cookie. */
export function unpackSession(bytes: Buffer): Session {
  const [rest, accessToken, idToken, claims] = JSON.parse(inflateRawSync(bytes).toString()) as Packed;
  return { ...rest, accessToken: unpackToken(accessToken), idToken: unpackToken(idToken), userInfo: btoa(claims) };
}

function packToken(token: string): PackedToken {
  const parts = token.split('.');
  const payload = Buffer.from(parts[1] ?? '', 'base64url');
  const isSignedToken = parts.length === 3 && payload.toString('base64url') === parts[1];
  return isSignedToken ? parts.with(1, payload.toString('latin1')) : token;
}

function unpackToken(token: PackedToken): string {
  if (typeof token === 'string') return token;
  return token.with(1, Buffer.from(token[1] ?? '', 'latin1').toString('base64url')).join('.');
}
