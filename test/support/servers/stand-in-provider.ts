// A stand-in for an OpenID provider that logs everybody in as Ada without a prompt.

import { generateKeyPairSync, sign } from 'node:crypto';

interface ProviderReply {
  readonly status?: number;
  readonly location?: string;
  readonly body: object;
}

type ProviderService = (request: {
  readonly url: URL;
  readonly body: string;
  readonly headers: Headers;
}) => ProviderReply;

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

export function standInProvider(): readonly (readonly [path: string, service: ProviderService])[] {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const issuerOf = (headers: Headers): string => `http://${headers.get('host')}`;
  return [
    [
      '/.well-known/openid-configuration',
      ({ headers }) => {
        const issuer = issuerOf(headers);
        return {
          body: {
            issuer,
            authorization_endpoint: `${issuer}/log-in`,
            token_endpoint: `${issuer}/tokens`,
            jwks_uri: `${issuer}/keys`,
            id_token_signing_alg_values_supported: ['ES256'],
          },
        };
      },
    ],
    ['/keys', () => ({ body: { keys: [{ ...publicKey.export({ format: 'jwk' }), kid: '1', use: 'sig' }] } })],
    [
      '/log-in',
      ({ url: { searchParams } }) => {
        const back = new URL(searchParams.get('redirect_uri') ?? '');
        back.searchParams.set('state', searchParams.get('state') ?? '');
        // What the ID token has to contain.
        back.searchParams.set('code', encode({ aud: searchParams.get('client_id'), nonce: searchParams.get('nonce') }));
        return { status: 302, location: back.href, body: {} };
      },
    ],
    [
      '/tokens',
      ({ body, headers }) => {
        const asked = JSON.parse(
          Buffer.from(new URLSearchParams(body).get('code') ?? '', 'base64url').toString(),
        ) as object;
        const now = Math.floor(Date.now() / 1000);
        const user = { sub: 'ada', name: 'Ada', email: 'ada@shop.example', email_verified: true };
        const claims = { ...asked, ...user, iss: issuerOf(headers), iat: now, exp: now + 3600 };
        const text = `${encode({ alg: 'ES256', kid: '1' })}.${encode(claims)}`;
        const signature = sign('sha256', Buffer.from(text), { key: privateKey, dsaEncoding: 'ieee-p1363' });
        const idToken = `${text}.${signature.toString('base64url')}`;
        return { body: { access_token: 'of-ada', token_type: 'Bearer', expires_in: 3600, id_token: idToken } };
      },
    ],
  ];
}
