// Fields of the Validator filter, which refuses requests that are not authenticated.

import { z } from 'zod';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { map } from '#proxy/common/primitives/schema/fields.ts';
import { checkClaimHeaders, claimHeadersField } from '#proxy/toolkit/credentials/claim-headers-schema.ts';
import { signerSchema } from '#proxy/toolkit/credentials/signature/signer-schema.ts';
import { checkOneLine } from '#proxy/toolkit/fields/header-schema.ts';
import { validatorAccess } from './access.ts';
import { basicAuthSchema, checkBasicAuth, defaultRealm, withDefaultUsers } from './basic-auth-schema.ts';
import { checkJwt, jwtSchema } from './jwt-schema.ts';
import { checkOAuth2, defaultCacheDuration, oauth2Schema } from './oauth2-schema.ts';
import { resourceMetadataSchema } from './resource-metadata-schema.ts';
import { checkUserData, checkUserFile } from './user-lists.ts';
import { headerValuesSchema } from './values-schema.ts';

const spec = z.strictObject({
  headers: map(headerValuesSchema, 64, 'Required headers, by name.')
    .meta({ protects: true, restricts: true })
    .optional(),
  jwt: jwtSchema.meta({ description: 'Requires a valid JSON Web Token.', protects: true, restricts: true }).optional(),
  signature: signerSchema
    .meta({ description: 'Requires a valid signature of the request.', protects: true, restricts: true })
    .optional(),
  oauth2: oauth2Schema
    .meta({ description: 'Requires a valid OAuth 2 access token.', protects: true, restricts: true })
    .optional(),
  basicAuth: basicAuthSchema
    .meta({ description: 'Requires a user name and password.', protects: true, restricts: true })
    .optional(),
  resourceMetadata: resourceMetadataSchema.optional().meta({ since: 20 }),
  claimHeaders: claimHeadersField,
});

export const validatorSchema = defineFilterSchema({
  kind: 'Validator',
  description: 'Refuses requests without valid credentials.',
  spec,
  results: ['invalid', 'metadataServed'],
  events: ['unavailable'],
  role: 'guard',
  guesses: {
    jwt: 'jwt',
    jwtauth: 'jwt',
    basicauth: 'basicAuth',
    ldap: 'basicAuth',
    oauth2: 'oauth2',
    apikey: 'headers',
    auth: '',
  },
  access: validatorAccess,
  status: 'stable',
  identifies: true,
  untrusted: 'yes',
  since: '0.1.0',
  check: ({ headers, jwt, signature, oauth2, basicAuth, resourceMetadata, claimHeaders }) => {
    if ([headers, jwt, signature, oauth2, basicAuth].every((part) => part === undefined)) {
      return [['', 'no check is configured; set one of `headers`, `jwt`, `signature`, `oauth2` and `basicAuth`']];
    }
    if (resourceMetadata !== undefined && (jwt ?? oauth2) === undefined)
      return [['resourceMetadata', 'no token is checked; set `jwt` or `oauth2`']];
    if (claimHeaders !== undefined && (jwt ?? oauth2) === undefined)
      return [['claimHeaders', 'no token is checked; set `jwt` or `oauth2`']];
    // Both checks read Authorization, which has only one value.
    const bearer = oauth2 !== undefined ? 'oauth2' : jwt !== undefined && (jwt.cookieName ?? '') === '' ? 'jwt' : '';
    if (basicAuth !== undefined && bearer !== '') {
      const remedy = bearer === 'jwt' ? 'state `jwt.cookieName`, or remove one' : 'remove one';
      return [['basicAuth', `no request can have both a token and a password in \`Authorization\`; ${remedy}`]];
    }
    return [
      ...(jwt === undefined ? [] : checkJwt(jwt, 'jwt')),
      ...(signature === undefined || Object.keys(signature.accessKeys ?? {}).length > 0
        ? []
        : [['signature', 'there are no keys; set `accessKeys`'] as [string, string]]),
      ...(oauth2 === undefined ? [] : checkOAuth2(oauth2)),
      ...(basicAuth === undefined ? [] : checkBasicAuth(basicAuth)),
      ...checkClaimHeaders(claimHeaders),
    ];
  },
  checkValue: (_, field, base64) => {
    if (field.startsWith('headers')) return checkOneLine(base64);
    if (field === 'basicAuth.etcdPrefix') return checkUserData(base64);
    return field === 'basicAuth.users' || field === 'basicAuth.userFile' ? checkUserFile(base64) : [];
  },
  fromEasegress: (fields) =>
    'basicAuth' in fields ? { ...fields, basicAuth: withDefaultUsers(fields['basicAuth']) } : fields,
  unlikeEasegress: ({ basicAuth, oauth2 }) => {
    const found: [string, string][] = [];
    if (basicAuth?.realm === defaultRealm) {
      found.push([
        'basicAuth',
        'browsers ask for the password, which they do not with Easegress; set `realm: ""` to prevent it',
      ]);
    }
    if (oauth2?.tokenIntrospect?.cacheDuration === defaultCacheDuration) {
      found.push([
        'oauth2.tokenIntrospect',
        `a revoked token is accepted for up to ${defaultCacheDuration}, because answers are kept; set \`cacheDuration: 0s\` to ask each time, as Easegress does`,
      ]);
    }
    return found;
  },
});

export type ValidatorSpec = z.infer<typeof spec>;
