import { expect, it } from 'vitest';
import { claimsWithNewToken, claimsWithOldToken, type UserInfo } from './user-claims.ts';

const tokenOf = (claims: object): string =>
  `e30.${Buffer.from(JSON.stringify({ sub: 'ada', ...claims })).toString('base64url')}.x`;
const atLogin = { groups: ['admins'], email: 'a@x', level: 1 };

/** A refresh: the claims of its ID token, if it has one, and what UserInfo says. */
type Refresh = { token?: object; info: UserInfo };

it.each<[string, Refresh[], object]>([
  [
    'UserInfo replaces what it gives',
    [{ info: { groups: [], email: 'a@x', team: 'b' } }],
    { groups: [], email: 'a@x', level: 1, team: 'b' },
  ],
  ['UserInfo withdraws what it gave', [{ info: {} }, { info: {} }], { level: 1 }],
  ["UserInfo does not replace the token's own claims", [{ info: { sub: 'eve', level: 2 } }], { level: 2 }],
  ['an outage changes nothing', [{ info: { groups: [] } }, { info: 'unavailable' }], { groups: [], level: 1 }],
  ['a refusal drops the claims of UserInfo', [{ info: 'absent' }], atLogin],
  [
    'a refusal brings no lost group back',
    [{ info: { groups: [], email: 'a@x' } }, { info: 'absent' }],
    { email: 'a@x', level: 1 },
  ],
  ['a new token wins', [{ token: { groups: [] }, info: { groups: ['admins'], team: 'b' } }], { groups: [], team: 'b' }],
  [
    'a new token keeps the claims of UserInfo in an outage',
    [{ token: { groups: [] }, info: 'unavailable' }],
    { groups: [], email: 'a@x', team: 'a' },
  ],
  ['a new token stands alone after a refusal', [{ token: { groups: [] }, info: 'absent' }], { groups: [] }],
])('%s', (_, refreshes, expected) => {
  const first = tokenOf(atLogin);
  let session = {
    idToken: first,
    ...claimsWithNewToken(first, { sub: 'ada', groups: ['admins'], email: 'a@x', team: 'a' }),
  };
  for (const { token, info } of refreshes) {
    const idToken = token === undefined ? session.idToken : tokenOf(token);
    session = { idToken, ...(token ? claimsWithNewToken(idToken, info, session) : claimsWithOldToken(session, info)) };
  }
  expect(JSON.parse(atob(session.userInfo))).toEqual({ sub: 'ada', ...expected });
});
