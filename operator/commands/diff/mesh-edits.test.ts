import { describe, expect, it } from 'vitest';
import { object } from '#test/support/fixtures/manifests.ts';
import { reportOf } from '#test/support/gateway/diff-manifests.ts';

type Fields = Readonly<Record<string, unknown>>;

describe('a ServiceMesh', () => {
  const mesh = (orders: Fields = {}, more: Fields = {}) => [
    object('ServiceMesh', 'm', { services: [{ name: 'orders', tenant: 'shop', ...orders }, { name: 'web' }], ...more }),
  ];
  const grant = (more: Fields = {}) => ({ allow: [{ from: ['web'], ...more }] });
  const policies = [{ name: 'a', limitForPeriod: 5, limitRefreshPeriod: '1s' }];
  const urls = [{ url: { prefix: '/' }, policyRef: 'a' }];
  const canary = { name: 'next', selector: { matchServices: ['orders'], matchInstanceLabels: { version: 'v2' } } };
  const verdict = async (before: Fields[], after: Fields[]) => {
    const { changes, undecided } = await reportOf(before, after);
    const failing = changes.map(({ kinds }) => kinds[0]).find((kind) => kind?.includes('protect'));
    return failing ?? (undecided.length > 0 ? 'undecided' : changes.length > 0 && 'passes');
  };

  it.each<[Fields[], Fields[]]>([
    [mesh(), mesh({}, { mtls: { mode: 'permissive' } })],
    [mesh({}, { mtls: { mode: 'permissive' } }), mesh({}, { mtls: { mode: 'disable' } })],
    [mesh(), mesh(grant())],
    [mesh(grant()), mesh(grant({ from: ['*'] }))],
    [mesh(grant({ methods: ['GET'] })), mesh(grant({ methods: ['GET', 'POST'] }))],
    [mesh(grant({ pathRegex: '/a' })), mesh(grant())],
    [mesh({ serviceAccounts: ['a'] }), mesh({ serviceAccounts: ['a', 'b'] })],
    [mesh({ resilience: { rateLimiter: { policies, urls } } }), mesh()],
  ])('%#: is less protected in one direction, and passes in the other', async (strict, loose) => {
    expect([await verdict(strict, loose), await verdict(loose, strict)]).toEqual(['less-protected', 'passes']);
  });

  it.each<[string, Fields[]]>([
    ['less-protected', mesh({ tenant: 'global' })],
    ['other-protection', mesh({ tenant: 'billing' })],
    ['passes', mesh({ resilience: { timeLimiter: { timeout: '1s' } } })],
    ['passes', mesh({}, { canaries: [canary] })],
    ['passes', mesh({}, { services: [{ name: 'orders', tenant: 'shop' }, { name: 'web' }, { name: 'blog' }] })],
    ['undecided', mesh({ tenant: 'Not valid' })],
    ['undecided', [object('Plan', 'unrelated', {})]],
  ])('%#: gets the verdict %s', async (expected, after) => {
    expect(await verdict(mesh(), after)).toBe(expected);
  });

  it('is judged when its errors are corrected', async () => {
    const open = mesh(grant({ from: ['*'] }), { mtls: { mode: 'disable' } });
    expect(await verdict(mesh({ tenant: 'Not valid' }), open)).toBe('other-protection');
  });
});
