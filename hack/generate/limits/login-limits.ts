// The rows of docs/reference/limits.md for filters that log people in.

import { maxCheckEdits } from '#proxy/filters/forward-auth/check-response.ts';
import { maxForwardedBody } from '#proxy/filters/forward-auth/schema.ts';
import { verdictBytes } from '#proxy/filters/forward-auth/verdict-cache.ts';
import { refreshTableEntries, refreshTableWords } from '#proxy/filters/oidc-adaptor/refresh-table.ts';
import { maxSealedLength, maxSessionLength } from '#proxy/filters/oidc-adaptor/session-cookies.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { count, size } from '../amounts.ts';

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
    'token refreshes of the last minute that the threads of a proxy share',
    `${count(refreshTableEntries)}, in ${size(refreshTableWords * 4)}`,
    'none',
    'the oldest are overwritten, and another thread may repeat them; the filter events `refreshed` and `refresh_failed`, `easegress_proxy_table_fill_ratio{table="logins"}`',
  ],
] as const;
