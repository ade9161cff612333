// How a pool selects a server. Compile applies the defaults of optional fields (operator/compile/upstreams/balancing.ts).

import { z } from 'zod';
import { keySources } from '#proxy/common/contract/units/balancing.ts';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { flag, integer, list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { isOn, needsValue, overriddenBy } from '#proxy/common/primitives/schema/dependency.ts';
import { plainName } from '#proxy/common/primitives/schema/syntax.ts';
import { type Mapping, mappingOf, mappingsIn, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { healthCheckSchema } from './health-check-schema.ts';

export const balancingPolicies = [
  'roundRobin',
  'random',
  'weightedRandom',
  'weightedRoundRobin',
  'leastRequest',
  'ipHash',
  'headerHash',
  'cookieHash',
  'consistentHash',
] as const;

const ownCookie = needsValue('mode', ['DurationBased', 'ApplicationBased']);

const stickySessionSchema = z.strictObject({
  mode: z.enum(['CookieConsistentHash', 'DurationBased', 'ApplicationBased', 'McpSession']).meta({
    description:
      '`DurationBased` sets a cookie for every client, `ApplicationBased` only once the server sets `appCookieName`. ' +
      '`CookieConsistentHash` sets none and hashes `appCookieName`. `McpSession` follows the header `Mcp-Session-Id`.',
  }),
  appCookieName: text('Cookie of the application, for `CookieConsistentHash` and `ApplicationBased`.')
    .optional()
    .meta({ ...needsValue('mode', ['ApplicationBased', 'CookieConsistentHash']), ...plainName }),
  lbCookieName: text('Name of the cookie that the gateway sets.').default('EG_SESSION').meta(ownCookie),
  lbCookieExpire: durationField('Lifetime of that cookie. `0s` means until the browser closes.')
    .default('2h')
    .meta(ownCookie),
  lbCookiePath: text('`Path` of that cookie. Default: `/`.')
    .refine((path) => /^\/[ -:<-~]*$/.test(path), { error: 'an ASCII path that starts with `/` and has no `;`' })
    .optional()
    .meta(ownCookie),
  lbCookieDomain: text('`Domain` of that cookie. Default: only the requested host.', 253)
    .refine((domain) => /^[\w.-]+$/.test(domain), { error: 'a domain such as `example.com`' })
    .optional()
    .meta(ownCookie),
  lbCookieSameSite: z
    .enum(['Strict', 'Lax', 'None'])
    .meta({ description: '`SameSite` of that cookie.' })
    .optional()
    .meta(ownCookie),
  lbCookieSecure: flag('Marks that cookie `Secure`. Default: over HTTPS, and where browsers require it.')
    .optional()
    .meta(ownCookie),
  lbCookieHttpOnly: flag('Hides that cookie from scripts. Default: true.').optional(),
  lbCookieRefresh: flag('Renews that cookie with every response in `DurationBased` mode. Default: true.').optional(),
  changeOnFailure: flag(
    'Moves a session permanently when its server fails. With false it returns once the server is back. Default: true.',
  ).optional(),
  rebalance: flag('Moves a fair share of the existing sessions to servers that join. Default: false.')
    .optional()
    .meta(ownCookie),
});

const keyPartSchema = z.strictObject({
  source: z.enum(keySources).meta({ description: 'Part of the request. `uri` is the path with the query.' }),
  name: requiredText('Name of the header, cookie or query parameter.', 256)
    .optional()
    .meta({ ...needsValue('source', ['header', 'cookie', 'query']), ...plainName }),
});

const forHashPolicy = needsValue('policy', ['headerHash', 'consistentHash'], 'roundRobin');
export const hashedHeader = {
  ...plainName,
  dependency: (written: Mapping) =>
    (written['policy'] === 'consistentHash' ? overriddenBy(['hashKey']) : forHashPolicy).dependency(written),
};

export const loadBalanceSchema = z
  .strictObject({
    policy: z
      .enum(balancingPolicies)
      .meta({
        description: 'How a server is selected. Default: `roundRobin`, or `weightedRoundRobin` with a registry.',
      })
      .optional(),
    headerHashKey: text('Header to hash for `headerHash`.')
      .optional()
      .meta({
        ...plainName,
        // A BackendPolicy may supply a missing `policy`, so compile judges that case.
        dependency: (written: Mapping) => (written['policy'] === undefined ? null : hashedHeader.dependency(written)),
      }),
    hashKey: list(
      keyPartSchema,
      16,
      'Parts of the request to hash for `consistentHash`. Default: `headerHashKey` if set, else the client address.',
    ).optional(),
    hashVariable: requiredText(
      'Name of a variable that a Rewriter has set. Unless it is blank, `consistentHash` hashes it instead of `hashKey`.',
      256,
    )
      .optional()
      .meta({ ...plainName, ...needsValue('policy', ['consistentHash'], 'roundRobin') }),
    slowStart: durationField('Time in which a new or recovered server grows from 10% to its full share.').optional(),
    stickySession: stickySessionSchema.meta({ description: 'Keeps each client on the same server.' }).optional(),
    healthCheck: healthCheckSchema
      .pick({ interval: true, timeout: true, fails: true, passes: true, pass: true, path: true })
      .meta({ description: 'Older location of the `healthCheck` of the pool. The one in the pool takes precedence.' })
      .optional(),
  })
  .meta({ description: 'Load balancing between the servers.' });

export const outlierDetectionSchema = z
  .strictObject({
    consecutiveFailures: integer(
      'Failed requests in a row after which a server is ejected, unless the whole pool is failing.',
      1,
      10_000,
    ).default(5),
    ejectionTime: durationField('Length of the first ejection; each further one lasts this much longer.').default(
      '30s',
    ),
    maxEjectionTime: durationField('Length at which ejections stop growing.').default('5m'),
    maxEjectionPercent: integer(
      'Share of the servers that may be ejected at once. One always may, but never the last one.',
      1,
      100,
    ).default(50),
  })
  .meta({ description: 'Takes servers out of the pool for a while when their requests fail.' });

const weightedPolicies: ReadonlySet<string> = new Set([
  'weightedRandom',
  'weightedRoundRobin',
  'leastRequest',
  'consistentHash',
]);

/** For a field of a pool that has servers. `path` leads from the pool to their list. */
export function ignoredWeights(...path: readonly string[]) {
  const dependency = (pool: Mapping): string | null => {
    const { policy: written, stickySession } = mappingOf(pool['loadBalance']);
    const policy = textOf(written) || 'roundRobin';
    // These sessions are placed by a weighted hash, whatever the policy.
    const { mode, rebalance } = mappingOf(stickySession);
    if (weightedPolicies.has(policy) || mode === 'CookieConsistentHash' || rebalance === true) return null;
    // A BackendPolicy of the Service may select the policy, and with a registry the default policy is weighted.
    if (written === undefined && ['service', 'serviceRegistry', 'registries'].some((field) => isOn(pool[field])))
      return null;
    const weights = new Set(mappingsIn(path.reduce(memberOf, pool)).flatMap(({ weight }) => weight ?? []));
    if (weights.size < 2) return null;
    const meant = policy.endsWith('Hash') ? '`consistentHash` with a `hashKey`' : '`weightedRoundRobin`';
    return `has different weights, but with the policy \`${policy}\` all servers get the same share; set \`loadBalance.policy\` to ${meant}`;
  };
  return { dependency };
}

/** For `loadBalance` of a pool. */
export function olderHealthCheck({ healthCheck, loadBalance }: Mapping): string | null {
  return healthCheck === undefined || memberOf(loadBalance, 'healthCheck') === undefined
    ? null
    : 'has a `healthCheck` without effect, because that of the pool takes precedence; keep only one of them';
}
