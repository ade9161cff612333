// Tells `easegress diff` which changes to a Validator weaken it.

import {
  type AccessRule,
  credentials,
  each,
  emptyAllowsAll,
  group,
  harmless,
  noDirection,
  type Pairing,
  trustedUrl,
  upperLimit,
  weakerIfAdded,
  weakerIfHigher,
  weakerIfRemoved,
  weakerIfSet,
  weakerIfUnset,
} from '#proxy/common/contract/access.ts';
import { type Mapping, mappingsIn } from '#proxy/common/primitives/mapping.ts';
import { claimHeadersAccess } from '#proxy/toolkit/credentials/claim-headers-schema.ts';
import { defaultHeaderTtl } from '#proxy/toolkit/credentials/signature/signer-schema.ts';
import { tlsAccess } from '#proxy/toolkit/pools/pool-access.ts';

/** A value is accepted if it is in `values` or matches `regexp`, so adding a `regexp` accepts more. */
const accepted = (values: AccessRule) => group(weakerIfUnset, { values, regexp: weakerIfSet });

/** Without `ttl`, signatures in headers have a limit, and signed URLs only have their own. */
const signatureAge: AccessRule = (before, after, parents) =>
  [defaultHeaderTtl, '0s']
    .map((byDefault) => upperLimit(before ?? byDefault, after ?? byDefault, parents))
    .reduce((a, b) => (a === 'weaker' ? a : b));

const issuer = {
  ...each(noDirection, 'secret', 'publicKey', 'jwks', 'service'),
  ...each(weakerIfUnset, 'algorithm', 'issuer'),
  jwksUrl: trustedUrl,
  audiences: emptyAllowsAll(weakerIfAdded),
};

/** Entries are compared by their issuers, each with the audiences that apply to it. */
const pairIssuers: Pairing = ([before, after]) => {
  const entriesOf = (parent: Mapping): Mapping[] =>
    mappingsIn(parent['issuers'] ?? [parent]).map((entry) => ({ audiences: parent['audiences'], ...entry }));
  const old = entriesOf(before);
  return mappingsIn(after['issuers']).length === 0
    ? []
    : entriesOf(after).map((entry) => [old.find((one) => one['issuer'] === entry['issuer']), entry]);
};

const token = {
  ...issuer,
  cookieName: noDirection,
  issuers: group(weakerIfSet, issuer, pairIssuers),
  claims: accepted(weakerIfAdded),
  scopes: weakerIfRemoved,
  clockTolerance: weakerIfHigher,
};

const ldap = {
  ...each(noDirection, 'host', 'port', 'baseDN', 'uid', 'useSSL'),
  ...tlsAccess,
  ...each(weakerIfSet, 'skipTLS', 'insecure'),
  search: { ...each(noDirection, 'bindDN', 'bindPassword', 'otherAttributes'), filter: weakerIfUnset },
  cacheDuration: weakerIfHigher,
};

export const validatorAccess = {
  // The metadata grants no access, but it decides where clients log in.
  resourceMetadata: { ...each(noDirection, 'resource', 'authorizationServers'), ...harmless('scopes') },
  headers: accepted(credentials),
  claimHeaders: claimHeadersAccess,
  ...harmless('logUser'),
  claims: accepted(weakerIfAdded),
  jwt: group(weakerIfUnset, token),
  signature: group(weakerIfUnset, {
    ...each(noDirection, 'accessKeyId', 'accessKeySecret', 'headerHoisting', 'literal'),
    accessKeys: credentials,
    ttl: signatureAge,
    excludeBody: weakerIfSet,
    ignoredHeaders: weakerIfAdded,
  }),
  oauth2: group(weakerIfUnset, {
    jwt: group(weakerIfUnset, token),
    tokenIntrospect: group(weakerIfUnset, {
      ...each(noDirection, 'clientId', 'clientSecret', 'clientAuthMethod', 'basicAuth'),
      endPoint: trustedUrl,
      insecureTls: weakerIfSet,
      cacheDuration: weakerIfHigher,
    }),
  }),
  basicAuth: group(weakerIfUnset, {
    ...harmless('realm'),
    ...each(noDirection, 'mode', 'users', 'userFile', 'etcdPrefix'),
    ldap: group(noDirection, ldap),
  }),
};
