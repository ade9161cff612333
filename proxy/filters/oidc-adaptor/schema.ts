// Fields of the OIDCAdaptor, which redirects users to a login page.

import { z } from 'zod';
import { each, harmless, noDirection, trustedUrl, upperLimit } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { flag, list, map, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { headerToken } from '#proxy/toolkit/fields/header-schema.ts';
import {
  checkClaimHeaders,
  claimHeadersAccess,
  claimHeadersField,
} from '#proxy/toolkit/credentials/claim-headers-schema.ts';
import { clientAuthMethod } from '#proxy/toolkit/credentials/oauth-client-schema.ts';
import { isServerUrl, serverUrl } from '#proxy/toolkit/fields/url-text.ts';

const spec = z.strictObject({
  cookieName: requiredText('Prefix for the names of the session cookies.', 64)
    .refine((name) => headerToken.test(name), { error: 'a name for a cookie, such as `session`' })
    .default('oidc'),
  clientId: sourced(requiredText('Client ID of the gateway at the provider.'), { secrets: true }),
  clientSecret: sourced(
    requiredText('Client secret. Sessions are encrypted with a key derived from it.').meta({
      secret: true,
    }),
  ),
  clientAuthMethod: clientAuthMethod.optional(),
  discovery: serverUrl(
    'URL of the discovery document of an OpenID Connect provider, which ends with `/.well-known/openid-configuration`.',
  ).optional(),
  authorizationEndpoint: serverUrl('URL of the login page, for providers without OpenID Connect.').optional(),
  tokenEndpoint: serverUrl('Token endpoint of such a provider.').optional(),
  userinfoEndpoint: serverUrl('User info endpoint of such a provider.').optional(),
  redirectURI: requiredText(
    'URL of the gateway to which users return after logging in. Its path must lead to this filter. A path alone gets the scheme and host of each request.',
    2048,
  ).refine((uri) => isServerUrl(uri) || /^\/(?!\/)[^\s?#\\]*$/.test(uri), {
    error: 'a URL such as `https://shop.example/callback`, or a path such as `/callback`',
  }),
  scopes: list(requiredText('Scope.'), 64, 'What the provider is asked for.')
    .min(1)
    .meta({ description: 'Scopes to ask for. Default: `openid profile email`, or `user` without `discovery`.' })
    .optional(),
  skipUserInfo: flag('Passes on only the claims of the ID token, without asking the UserInfo endpoint.').optional(),
  claimHeaders: claimHeadersField,
  sessionDuration: durationField(
    'How long a login lasts. With 0s, as long as its tokens are valid or can be refreshed, up to 7 days of refreshes.',
  )
    .default('0s')
    .meta({ restricts: true }),
  authorizationParams: map(
    text('Value.', 2048),
    32,
    'Additional query parameters for the login page, such as `audience` or `access_type`.',
  ).optional(),
  logoutPath: requiredText('Path that ends the session. It must lead to this filter.', 1024)
    .refine((path) => /^\/[^\s?#]*$/.test(path), { error: 'a path such as `/logout`' })
    .optional(),
  postLogoutRedirectURI: requiredText('URL that users get after the logout. Register it with the provider.', 2048)
    .refine(isServerUrl, { error: 'a URL such as `https://www.example/bye`' })
    .optional(),
});

export type OidcSpec = z.infer<typeof spec>;

export const oidcAdaptorSchema = defineFilterSchema({
  kind: 'OIDCAdaptor',
  description: 'Redirects users without a session to log in with OpenID Connect or OAuth 2.',
  spec,
  results: ['oidcFiltered'],
  role: 'guard',
  guesses: { oidc: '', openidconnect: '' },
  access: {
    ...harmless('postLogoutRedirectURI'),
    ...each(noDirection, 'cookieName', 'clientId', 'clientSecret', 'clientAuthMethod'),
    ...each(noDirection, 'scopes', 'skipUserInfo', 'authorizationParams', 'logoutPath'),
    ...each(trustedUrl, 'discovery', 'authorizationEndpoint', 'tokenEndpoint', 'userinfoEndpoint', 'redirectURI'),
    sessionDuration: upperLimit,
    claimHeaders: claimHeadersAccess,
  },
  status: 'stable',
  identifies: true,
  untrusted: 'yes',
  since: '0.1.0',
  events: ['refreshed', 'refresh_failed', 'userinfo_failed', 'too_long'],
  check: (configured) => {
    const missing = (['authorizationEndpoint', 'tokenEndpoint', 'userinfoEndpoint'] as const)
      .filter((field) => configured.discovery === undefined && configured[field] === undefined)
      .map((field): [string, string] => [
        field,
        `\`${field}\` is missing; set it, or set \`discovery\` for an OpenID Connect provider`,
      ]);
    return [...missing, ...checkClaimHeaders(configured.claimHeaders)];
  },
});
