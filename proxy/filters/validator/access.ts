// Tells `easegress diff` which changes to a Validator weaken it.

import {
  type AccessRule,
  credentials,
  each,
  emptyAllowsAll,
  group,
  harmless,
  noDirection,
  trustedUrl,
  upperLimit,
  weakerIfAdded,
  weakerIfHigher,
  weakerIfRemoved,
  weakerIfSet,
  weakerIfUnset,
} from '#proxy/common/contract/access.ts';
import { claimHeadersAccess } from '#proxy/toolkit/credentials/claim-headers-schema.ts';
import { tlsAccess } from '#proxy/toolkit/pools/pool-access.ts';

/** A value is accepted if it is in `values` or matches `regexp`, so adding a `regexp` accepts more. */
const accepted = (values: AccessRule) => group(weakerIfUnset, { values, regexp: weakerIfSet });

const token = {
  ...each(noDirection, 'secret', 'publicKey', 'jwks', 'cookieName'),
  ...each(weakerIfUnset, 'algorithm', 'issuer'),
  jwksUrl: trustedUrl,
  audiences: emptyAllowsAll(weakerIfAdded),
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
  jwt: group(weakerIfUnset, token),
  signature: group(weakerIfUnset, {
    ...each(noDirection, 'accessKeyId', 'accessKeySecret', 'headerHoisting', 'literal'),
    accessKeys: credentials,
    ttl: upperLimit,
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
