// A RateLimiter that only logs is no protection.

import { expect, it } from 'vitest';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { diff } from '#test/support/gateway/diff-manifests.ts';

const limit = (mode: string | undefined, limitForPeriod = 5, more: Mapping = {}) => ({
  name: 'limit',
  kind: 'RateLimiter',
  mode,
  policies: [{ name: 'p', limitForPeriod }],
  urls: [{ url: { prefix: '/' }, policyRef: 'p' }],
  ...more,
});
const site = (...filters: Mapping[]) => [
  server('web', 80, [route('/', 'app')]),
  pipeline('app', [...filters, { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: 'http://app.test' }] }] }]),
];

it.each([
  ['a change to `log`', [limit(undefined)], [limit('log')], true],
  ['a change to `enforce`', [limit('log')], [limit('enforce', 9)], false],
  ['a wider trial', [limit('log')], [limit('log', 9, { exemptIPs: ['10.0.0.0/8'] })], false],
  ['a new trial', [], [limit('log')], false],
  ['a removed trial', [limit('log')], [], false],
])('judges %s', async (_, before, after, isWeaker) => {
  const { out } = await diff(site(...before), site(...after), ['-o', 'json']);
  expect({ isWeaker: out.includes('less-protected'), isOther: out.includes('other-protection') }).toEqual({
    isWeaker,
    isOther: false,
  });
});
