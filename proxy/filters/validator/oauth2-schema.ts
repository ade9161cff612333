// Fields of OAuth 2 access tokens (RFC 6750).

import { z } from 'zod';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { flag, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { needs, overriddenBy } from '#proxy/common/primitives/schema/dependency.ts';
import { clientAuthMethod } from '#proxy/toolkit/credentials/oauth-client-schema.ts';
import { serverUrl } from '#proxy/toolkit/fields/url-text.ts';
import { accessTokenSchema, checkJwt, type Finding } from './jwt-schema.ts';

export const defaultCacheDuration = '10s';

const introspectionSchema = z.strictObject({
  endPoint: serverUrl('URL of the introspection endpoint (RFC 7662).'),
  clientId: text('Client ID of the gateway.').optional(),
  clientSecret: sourced(text('Client secret of the gateway.', 16_384).meta({ secret: true }))
    .optional()
    .meta(needs('clientId')),
  clientAuthMethod: clientAuthMethod.optional(),
  basicAuth: sourced(
    text('Base64 of `id:secret` for basic authentication. Only used without `clientId`.', 16_384).meta({
      secret: true,
    }),
  )
    .optional()
    .meta(overriddenBy(['clientId'])),
  insecureTls: flag('Disables the verification of the server certificate.').default(false),
  cacheDuration: durationField(
    'How long an answer is cached. A revoked token may be accepted for this time. `0s` asks for each request.',
  ).default(defaultCacheDuration),
});

export type IntrospectionSpec = z.infer<typeof introspectionSchema>;

export const oauth2Schema = z.strictObject({
  tokenIntrospect: introspectionSchema
    .meta({ description: 'Asks the authorization server whether a token is valid.' })
    .optional(),
  jwt: accessTokenSchema.meta({ description: 'Checks access tokens that are JSON Web Tokens.' }).optional(),
});

export type OAuth2Spec = z.infer<typeof oauth2Schema>;

export function checkOAuth2({ tokenIntrospect, jwt }: OAuth2Spec): Finding[] {
  const path = 'oauth2';
  if (tokenIntrospect !== undefined && jwt !== undefined) {
    return [[path, '`tokenIntrospect` and `jwt` exclude each other; keep the one that fits the tokens']];
  }
  if (jwt !== undefined) return checkJwt(jwt, `${path}.jwt`);
  return tokenIntrospect === undefined ? [[path, 'it is empty; set `tokenIntrospect` or `jwt`']] : [];
}
