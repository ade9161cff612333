// A RateLimiter that only logs is no protection, and older proxies must not enforce it.

import { expect, it } from 'vitest';
import { reducedUnit } from '#operator/fleet/publish/views/known-unit.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { compile } from '#test/support/extensions.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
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

it.each([
  { mode: 'log', minor: 25, sent: { mode: 'log', url: { prefix: '/' } } },
  { mode: 'log', minor: 24, sent: { url: { exact: 'none' } } },
  { mode: 'enforce', minor: 24, sent: { url: { prefix: '/' } } },
])('sends the mode $mode to a proxy of protocol 1.$minor as $sent', ({ mode, minor, sent }) => {
  const { upserts } = compile(objectsFromYaml(manifest(...site(limit(mode)))), { portMode: 'files' });
  const [filter] = upserts
    .map((each) => reducedUnit(each, minor).unit)
    .flatMap((unit) => (unit.kind === 'pipeline' ? unit.content.filters : []));
  expect(filter?.spec).toMatchObject({ urls: [{ url: sent.url }] });
  expect(filter?.spec['mode']).toBe(sent.mode);
});
