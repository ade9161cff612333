// Builds the entries of `urls`, each with its limit. A limit is named after its entry and policy, so all threads and proxies
// find the same counters, and an update that changes neither keeps them.

import type { LimitHeaders } from '#proxy/upstream/limits/limit-headers.ts';
import { RateLimit } from '#proxy/upstream/limits/rate-limit.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { rateOf } from '#proxy/toolkit/pools/rate-schema.ts';
import { type StringTest, compileStringMatcher } from '#proxy/toolkit/fields/string-matcher.ts';
import { clientBy, type ClientOf, describeClients } from './clients.ts';
import type { RateLimiterSpec } from './schema.ts';

export interface Entry {
  readonly methods: readonly string[];
  readonly url: StringTest;
  /** Null if all clients share the limit. */
  readonly clientOf: ClientOf | null;
  readonly limit: RateLimit;
  readonly announce: NonNullable<RateLimiterSpec['rateLimitHeaders']>;
  /** Created on first use. */
  headers: LimitHeaders | null;
}

export function compileEntries(spec: RateLimiterSpec, scope: FilterScope): Entry[] {
  return spec.urls.map(({ methods, url, policyRef }) => {
    const name = policyRef || spec.defaultPolicyRef;
    const policy = spec.policies.find((candidate) => candidate.name === name);
    if (policy === undefined) throw new Error(`there is no policy ${JSON.stringify(name ?? '')}`);
    const { limitBy, group, maxConcurrent } = policy;
    const settings = {
      ...rateOf(policy),
      maxConcurrent,
      per: limitBy === undefined ? undefined : describeClients(limitBy),
    };
    const identity =
      group === undefined ? [scope.id, methods, url, policy] : [scope.tenant, group, { ...settings, name: '' }];
    return {
      methods,
      url: compileStringMatcher(url),
      clientOf: limitBy === undefined ? null : clientBy(limitBy, scope),
      limit: new RateLimit(settings, `limit ${sha256(canonicalJson(identity)).toString('base64url', 0, 15)}`, scope),
      announce: spec.rateLimitHeaders ?? (policy.scope === 'fleet' ? 'always' : 'refused'),
      headers: null,
    };
  });
}
