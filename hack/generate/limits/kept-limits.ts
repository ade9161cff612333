// The rows of docs/reference/limits.md about values from outside sources that a proxy or an operator keeps.

import { rememberMs as consoleTokenMs } from '#operator/admin/console/access/token-sign-in.ts';
import { deadlineMs } from '#operator/control/sources/snapshots/referenced-objects.ts';
import { maxWaitMs } from '#operator/control/sources/snapshots/snapshots.ts';
import { freshMs as proxyTokenMs } from '#operator/fleet/identity/service-account.ts';
import { maxCacheMs as clusterKeysMs, shortestKeepMs } from '#operator/fleet/identity/signed-token.ts';
import { goneAfterMs, recheckPauseMs, refreshMs as dnsMs } from '#proxy/common/primitives/net/resolver.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { longWaitMs, oldAnswerMs } from '#proxy/common/process/dns/name-cache.ts';
import { refusedTunnelMs } from '#proxy/common/process/egress/tunnel.ts';
import { discoveryMs } from '#proxy/filters/oidc-adaptor/provider.ts';
import { keySetMs, keySetPauseMs } from '#proxy/filters/oidc-adaptor/signing-keys.ts';
import { refreshMs as validatorKeysMs } from '#proxy/filters/validator/key-source.ts';
import { defaultCacheDuration } from '#proxy/filters/validator/oauth2-schema.ts';
import { shortestPauseMs } from '#proxy/pipeline/background.ts';
import { withdrawnCallsMs } from '#proxy/runtime/worker/retired-upstreams.ts';
import { reusePauseMs } from '#proxy/toolkit/steps/reuse.ts';
import { time } from '../amounts.ts';

export const keptHead = ['Value', 'Asked again', 'Asked earlier', 'While the source fails'];

const staysInUse = 'the last value stays in use';
const afterFailedConnection = `after a failed connection, at most every ${time(recheckPauseMs)}`;
const nameIsGone = `the last addresses stay in use; a name that was deleted loses them after ${time(goneAfterMs)}`;

export const keptRows = [
  [
    '[DNS answer](../operations/company-network.md#dns-and-address-families) for a server of a pool',
    `every ${time(dnsMs)}`,
    afterFailedConnection,
    nameIsGone,
  ],
  [
    "DNS answer for the gateway's own calls",
    `at the first call after ${time(dnsMs)}. After ${time(oldAnswerMs)}, that call waits up to ${time(longWaitMs)} for the answer`,
    afterFailedConnection,
    nameIsGone,
  ],
  [
    '[instances from a service registry](../guides/registries.md)',
    'when the registry reports a change, or every `syncInterval`',
    'no; health checks and outlier detection avoid an instance that fails',
    staysInUse,
  ],
  [
    '[Secret or ConfigMap](../operations/availability.md#when-the-operator-cannot-read-an-object)',
    'when the API server reports a change',
    `later changes wait up to ${time(maxWaitMs)} for the new content`,
    `the former content serves unchanged routes for ${time(deadlineMs.failing)} from the first failure, and at most ${time(deadlineMs.changed)} from the change. Then it is unread`,
  ],
  [
    'response of a step with [`reuse`](steps.md#reusing-a-response), such as a token',
    'after `reuse`, or nine tenths of its `expires_in`',
    `when a later step gets 401 with the response, or cannot be built from it. The pause doubles from ${time(reusePauseMs.least)} to ${time(reusePauseMs.most)}`,
    `the response serves until it expires. \`Retry-After\` is obeyed for up to ${time(reusePauseMs.most)}`,
  ],
  [
    'key set of a Validator; of an OIDCAdaptor',
    `every ${time(validatorKeysMs)}; ${time(keySetMs)}`,
    `for a token with an unknown key, at most every ${time(shortestPauseMs)}; ${time(keySetPauseMs)}`,
    staysInUse,
  ],
  ['discovery document of an OIDCAdaptor', `every ${time(discoveryMs)}`, 'no', staysInUse],
  [
    'verdict of token introspection or LDAP; of ForwardAuth',
    `after \`cacheDuration\`, by default ${time(durationMs(defaultCacheDuration))}; after \`cache.durations\`, by default for each request`,
    'no',
    'an expired verdict is not used',
  ],
  ["verdict on a token of the console's user", `after ${time(consoleTokenMs)}`, 'no', 'an expired verdict is not used'],
  [
    'verdict on the token of a proxy',
    `at its first connection after ${time(proxyTokenMs)}`,
    'no',
    'the last verdict stays in use until the token expires',
  ],
  [
    "API server's keys, with which an operator verifies the tokens of proxies",
    `after ${time(clusterKeysMs)}`,
    `for a token with an unknown key, at most every ${time(shortestKeepMs)}`,
    staysInUse,
  ],
  [
    'former pool of a request that has outlived [an edit](../operations/availability.md)',
    'with each change of the configuration',
    'no',
    `a server that the namespace no longer lists gets new calls for ${time(withdrawnCallsMs)}`,
  ],
  [
    "[refusal of a tunnel](../operations/company-network.md#plain-http-without-a-tunnel) by the company's HTTP proxy",
    `after ${time(refusedTunnelMs)}`,
    'no',
    'the call fails',
  ],
] as const;
