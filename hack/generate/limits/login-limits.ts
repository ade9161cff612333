// The rows of docs/reference/limits.md for filters that log people in.

import { refreshLeaseBytes } from '#operator/fleet/replicas/refresh-leases.ts';
import { fleetLeaseMs, leaderReplyMs } from '#proxy/common/contract/reports/login-refreshes.ts';
import { maxCheckEdits } from '#proxy/filters/forward-auth/check-response.ts';
import { maxForwardedBody } from '#proxy/filters/forward-auth/schema.ts';
import { verdictBytes } from '#proxy/filters/forward-auth/verdict-memory.ts';
import { refreshTableEntries, refreshTableWords } from '#proxy/filters/oidc-adaptor/refresh-table.ts';
import { maxSealedLength } from '#proxy/filters/oidc-adaptor/cookie-format.ts';
import { refreshableMs } from '#proxy/filters/oidc-adaptor/lifetime.ts';
import { rememberedLogouts } from '#proxy/filters/oidc-adaptor/logouts.ts';
import { loginMs, maxStateLength } from '#proxy/filters/oidc-adaptor/pending-logins.ts';
import { patienceMs } from '#proxy/filters/oidc-adaptor/refreshes.ts';
import { maxPublicPaths } from '#proxy/filters/oidc-adaptor/public-paths-schema.ts';
import { maxSessionLength } from '#proxy/filters/oidc-adaptor/session-cookies.ts';
import { maxIssuers } from '#proxy/filters/validator/jwt-schema.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { count, size, time } from '../amounts.ts';

export const loginRows = [
  [
    'cached verdicts of ForwardAuth filters per data thread',
    `${size(verdictBytes.admissions)} of admissions, ${size(verdictBytes.refusals)} of refusals`,
    'none',
    'verdicts that were not used recently are removed; the filter event `cached` counts hits',
  ],
  [
    'request body that ForwardAuth sends to its server',
    `at most ${size(maxForwardedBody)}`,
    '`forwardBody.maxSize`',
    'the request gets 413; the filter event `denied`',
  ],
  [
    'response of a gRPC server to ForwardAuth',
    `${size(maxWholeBody)}, and ${count(maxCheckEdits)} entries in each list of headers or parameters`,
    'none',
    'the request gets `failureStatus`; the filter event `failed`',
  ],
  [
    'tokens and claims of an OIDCAdaptor session',
    `${size(maxSessionLength)}, and ${count(maxSealedLength)} characters in cookies after compression`,
    'none',
    'UserInfo claims and the refresh token are left out, then the login gets 502; the filter event `too_long`',
  ],
  [
    'decrypted sessions and recent refreshes, per OIDCAdaptor and data thread',
    'about 4 MiB each',
    'none',
    'the least recently used are dropped, which ends no session',
  ],
  [
    'recent token refreshes that the threads of a proxy share',
    `${count(refreshTableEntries)}, in ${size(refreshTableWords * 4)}`,
    'none',
    'the oldest are overwritten, and another thread may repeat them; the filter events `refreshed` and `refresh_failed`, `easegress_proxy_table_fill_ratio{table="logins"}`',
  ],
  [
    'recent token refreshes that the proxies share through the leader',
    `${size(refreshLeaseBytes.perNamespace)} for each namespace, and ${size(refreshLeaseBytes.total)} in all`,
    'none',
    "that namespace's oldest are dropped, and another proxy may repeat them; `easegress_operator_login_refresh_bytes`, `easegress_operator_login_refreshes_dropped_total`",
  ],
  [
    'wait for the leader before a token refresh, and for a proxy that has stopped refreshing',
    `${time(leaderReplyMs)}, and ${time(fleetLeaseMs)}`,
    'none',
    'the proxy refreshes by itself',
  ],
  [
    'wait of a valid session for its token refresh',
    `${time(patienceMs.forwardedTokens)} for tokens that servers get. Otherwise ${time(patienceMs.validTokens)}, or ${time(patienceMs.expiredTokens)} if only \`sessionDuration\` keeps it valid`,
    "at most half of an HTTPRoute's `timeouts.request`",
    'the request passes with the former tokens or claims',
  ],
  [
    'age of an OIDCAdaptor session',
    time(refreshableMs),
    '`maxSessionDuration`, `sessionDuration`',
    'the user logs in again',
  ],
  ['time on the login page', time(loginMs), 'none', 'a new login begins, and returns to the same page'],
  [
    'URL to which a login returns',
    `a \`state\` of ${count(maxStateLength)} characters after compression, in any number of tabs`,
    'none',
    'a longer URL is kept in cookies: up to about 1 KiB for eight tabs, and above that for one. Further tabs lose their query',
  ],
  [
    'logouts that a proxy remembers for each OIDCAdaptor',
    count(rememberedLogouts),
    'none',
    'a response that was running during an older logout may restore its session',
  ],
  [
    '`publicPaths` of an OIDCAdaptor, and `hosts` and `paths` of each; `issuers`, and conditions in `claims`, of a Validator',
    `${count(maxPublicPaths)}; ${count(maxIssuers)}, and 64`,
    'none',
    'the object is invalid',
  ],
  [
    'calls to the `service` of an identity provider',
    'responses of 1 MiB, within the timeout of a direct call',
    'none',
    'it counts as an outage of the provider; `easegress status`',
  ],
] as const;
