import { expect, it } from 'vitest';
import { loginTimeOf } from './lifetime.ts';
import { oidcAdaptorSchema } from './schema.ts';

const hour = 3_600_000;
const loginAt = Math.floor(Date.now() / 1000) * 1000 - 5 * hour;
const after = (hours: number): number => loginAt + hours * hour;
const tokenOf = (claims: object): string => `e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.x`;
const refreshed = tokenOf({ iat: after(4) / 1000 });
const until = (hours: number) => ({ token: 'r', at: after(5), until: after(hours) });

it.each([
  {
    name: 'that was refreshed',
    sessionDuration: '0s',
    session: { idToken: refreshed, until: after(5), refresh: until(168) },
  },
  {
    name: 'with sessionDuration',
    sessionDuration: '8h',
    session: { idToken: refreshed, until: after(8), refresh: until(8) },
  },
  {
    name: 'from before sessionDuration was set',
    sessionDuration: '8h',
    session: { idToken: refreshed, until: after(5), refresh: until(168) },
  },
  {
    name: 'without a refresh token',
    sessionDuration: '0s',
    session: { idToken: tokenOf({ iat: loginAt / 1000 }), until: after(24) },
  },
  { name: 'without any token but the access token', sessionDuration: '0s', session: { idToken: '', until: after(1) } },
  {
    name: 'whose sessionDuration was removed',
    sessionDuration: '0s',
    session: {
      idToken: tokenOf({ iat: after(4) / 1000, auth_time: loginAt / 1000 }),
      until: after(8),
      refresh: until(8),
    },
  },
  {
    name: 'that does not tell',
    sessionDuration: '1h',
    session: { idToken: refreshed, until: after(8), refresh: until(8) },
    expected: 0,
  },
])('finds the time of the login in a session of 0.7.0 $name', ({ sessionDuration, session, expected = loginAt }) => {
  const spec = oidcAdaptorSchema.spec.parse({
    clientId: 'a',
    clientSecret: 'b',
    redirectURI: '/callback',
    sessionDuration,
  });
  expect(loginTimeOf({ accessToken: 'a', userInfo: '', ...session }, spec)).toBe(expected);
});
