// Limits for each client address. As in ingress-nginx, each proxy counts separately, across all paths of the Ingress.

import type { FieldsOf } from '#proxy/filters/schemas.ts';
import { type Feature, works } from '../feature.ts';
import type { Keys } from '../keys.ts';
import { type FilterFields, originOf } from '../origins.ts';
import type { Route } from '../route.ts';

const protects = { protects: true } as const;
const bandwidth = works('', { ...protects, global: true });

export const limits: Feature = {
  title: 'Limits',
  keys: {
    'limit-rps': works('', protects),
    'limit-rpm': works('', protects),
    'limit-burst-multiplier': works('', protects),
    'limit-connections': works('', protects),
    'limit-allowlist': works(),
    'limit-whitelist': works(),
    'limit-rate': bandwidth,
    'limit-rate-after': bandwidth,
  },
  options: { 'limit-req-status-code': '503', 'limit-conn-status-code': '503', 'proxy-buffering': 'off' },
  read(keys, route) {
    const exemptIPs = keys.networks('limit-allowlist') ?? keys.networks('limit-whitelist') ?? [];
    const add = (name: string, status: string, policy: Omit<Policy, 'name'>): void => {
      const limiter: FilterFields = {
        name,
        kind: 'RateLimiter',
        statusCode: Number(keys.matching(status, /^[45]\d\d$/, 'a status from 400 to 599') ?? 503),
        ...(exemptIPs.length === 0 ? {} : { exemptIPs }),
        rateLimitHeaders: 'never',
        defaultPolicyRef: name,
        urls: [{ url: { prefix: '/' } }],
        policies: [{ name, limitBy: { clientAddress: true }, timeoutDuration: '0s', ...policy }],
      };
      route.limits.push({ ...limiter, origin: originOf(name) });
    };
    const multiplier = keys.count('limit-burst-multiplier') ?? 5;
    for (const [key, limitRefreshPeriod] of Object.entries({ 'limit-rps': '1s', 'limit-rpm': '1m' })) {
      const limitForPeriod = Math.min(keys.integer(key) ?? 0, highest);
      const burst = Math.min(limitForPeriod * multiplier, highest);
      if (limitForPeriod > 0) add(key, 'limit-req-status-code', { limitForPeriod, limitRefreshPeriod, burst });
    }
    const maxConcurrent = Math.min(keys.integer('limit-connections') ?? 0, highest);
    if (maxConcurrent > 0)
      add('limit-connections', 'limit-conn-status-code', { maxConcurrent, limitForPeriod: 1_000_000_000 });
    readBandwidth(keys, route);
  },
};

type Policy = NonNullable<FieldsOf<'RateLimiter'>['policies']>[number];

const highest = 1_000_000;

function readBandwidth(keys: Keys, route: Route): void {
  if (keys.flag('proxy-buffering') !== true)
    return keys.unused(['limit-rate', 'limit-rate-after'], 'it needs `proxy-buffering: "on"`');
  const bytesPerSecond = (keys.integer('limit-rate') ?? 0) * 1024;
  const after = (keys.count('limit-rate-after') ?? 0) * 1024;
  if (bytesPerSecond > 0)
    route.beforeProxy.push({
      name: 'limit-rate',
      kind: 'BandwidthLimiter',
      bytesPerSecond,
      after,
      origin: keys.origin('limit-rate'),
    });
}

/** Makes all pipelines of the Ingress share the budget of a limit. */
export function sharedBy(ingress: string | undefined, filter: FilterFields): FilterFields {
  if (ingress === undefined || filter.kind !== 'RateLimiter') return filter;
  const { policies = [], name } = filter;
  return {
    ...filter,
    policies: policies.map((policy) => ({ ...policy, group: `Ingress/${ingress}/${name}` })),
  };
}
