// The claims of a session, which servers receive in `X-User-Info`. They come from the ID token and from UserInfo, and the
// newer source wins. A new ID token counts as newer than the UserInfo response that follows it.

import { parseWithLongIntegers } from '#proxy/common/primitives/exact-json.ts';
import { type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { jsonObjectIn } from '#proxy/toolkit/credentials/oauth-client.ts';
import type { Session } from './session.ts';

export type SessionClaims = Pick<Session, 'userInfo' | 'sharedClaims'>;
type WithClaims = SessionClaims & Pick<Session, 'idToken'>;

/** The claims from UserInfo. `absent` means that UserInfo is not asked, or has refused the access token. */
export type UserInfo = Mapping | 'absent' | 'unavailable';

/** These claims describe the token and the authentication, so UserInfo never replaces them (OpenID Connect Core 2). */
const tokenClaims: ReadonlySet<string> = new Set(
  'iss sub aud exp iat nbf jti auth_time nonce acr amr azp at_hash c_hash sid'.split(' '),
);

/** The claims after a login, or after a refresh that has brought a new ID token. */
export function claimsWithNewToken(idToken: string, info: UserInfo, former?: WithClaims): SessionClaims {
  const outageClaims = info === 'unavailable' && former !== undefined ? givenByUserInfo(former) : {};
  const given = typeof info === 'object' ? info : outageClaims;
  const own = idClaimsOf(idToken);
  const sharedClaims = Object.keys(given).filter((name) => Object.hasOwn(own, name) && !tokenClaims.has(name));
  const added = JSON.stringify(only(given, (name) => !Object.hasOwn(own, name)));
  // The text of the token is kept, so that servers get its claims exactly as they were signed.
  const payload = payloadOf(idToken);
  const start = payload.subarray(0, payload.lastIndexOf('}'));
  const claims = added === '{}' ? payload : Buffer.concat([start, Buffer.from(`,${added.slice(1)}`)]);
  return { userInfo: claims.toString('base64'), sharedClaims };
}

/** The claims after a refresh without a new ID token, or from a provider that has no ID tokens. */
export function claimsWithOldToken(former: WithClaims, info: UserInfo): SessionClaims {
  const { idToken, userInfo, sharedClaims: sharedBefore = [] } = former;
  if (info === 'unavailable' || isErrorBody(info, userInfo)) return { userInfo, sharedClaims: sharedBefore };
  const own = parse(payloadOf(idToken));
  if (info === 'absent') {
    // A value of the token that UserInfo has replaced or withdrawn is outdated, and must not return.
    const current = parse(Buffer.from(userInfo, 'base64'));
    const kept = only(own, (name) => JSON.stringify(own[name]) === JSON.stringify(current[name]));
    return { userInfo: encode(kept), sharedClaims: sharedBefore };
  }
  const given = only(info, (name) => !tokenClaims.has(name) || !Object.hasOwn(own, name));
  const shared = new Set([...sharedBefore, ...Object.keys(given).filter((name) => Object.hasOwn(own, name))]);
  return { userInfo: encode({ ...only(own, (name) => !shared.has(name)), ...given }), sharedClaims: [...shared] };
}

export function idClaimsOf(idToken: string): Mapping {
  return jsonObjectIn(payloadOf(idToken).toString());
}

/** Some providers without OpenID Connect, such as Slack, report a failure of UserInfo with the status 200. */
function isErrorBody(info: UserInfo, formerClaims: string): boolean {
  if (typeof info !== 'object' || formerClaims === '' || info['sub'] !== undefined || !info['error']) return false;
  return !parse(Buffer.from(formerClaims, 'base64'))['error'];
}

function givenByUserInfo({ idToken, userInfo, sharedClaims = [] }: WithClaims): Mapping {
  const own = idClaimsOf(idToken);
  return only(
    parse(Buffer.from(userInfo, 'base64')),
    (name) => !Object.hasOwn(own, name) || sharedClaims.includes(name),
  );
}

function payloadOf(token: string): Buffer {
  return Buffer.from(token.split('.')[1] ?? '', 'base64url');
}

function parse(json: Buffer): Mapping {
  return json.length === 0 ? {} : mappingOf(parseWithLongIntegers(json.toString().trimStart()));
}

function encode(claims: Mapping): string {
  return Buffer.from(JSON.stringify(claims)).toString('base64');
}

function only(claims: Mapping, isKept: (name: string) => boolean): Mapping {
  return Object.fromEntries(Object.entries(claims).filter(([name]) => isKept(name)));
}
