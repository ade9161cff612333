import { describe, expect, it } from 'vitest';
import { allowAll, clusterConnectPolicy, tenantConnectPolicy } from './connect-policy.ts';

describe('the connect policy of a proxy in a cluster', () => {
  const policy = clusterConnectPolicy();

  it.each([
    '127.0.0.1',
    '127.8.8.8',
    '0.0.0.0',
    '169.254.169.254',
    '::',
    '::1',
    'fe80::1',
    'fe80::1%eth0',
    '::ffff:127.0.0.1',
    '::ffff:7f00:1',
    '0:0:0:0:0:ffff:7f00:0001',
    '::127.0.0.1',
    '64:ff9b::7f00:1',
    'fd00:ec2::254',
    'not-an-address',
    '',
  ])('refuses %s', (address) => {
    expect(policy.allows(address)).toBe(false);
  });

  it.each(['10.0.0.1', '192.168.1.1', '8.8.8.8', '2001:db8::1', 'fd00::1', '::ffff:10.0.0.1'])(
    'allows %s',
    (address) => {
      expect(policy.allows(address)).toBe(true);
    },
  );

  it('allows a CIDR that is listed as an exception, also in its IPv4-mapped form, and nothing else', () => {
    const excepted = clusterConnectPolicy(['127.0.0.8/30', '::1']);
    expect(['127.0.0.9', '::ffff:127.0.0.9', '::1', '127.0.0.1'].map((a) => excepted.allows(a))).toEqual([
      true,
      true,
      true,
      false,
    ]);
  });

  it('judges a NAT64 address by the IPv4 address in it', () => {
    const ofTenants = tenantConnectPolicy(clusterConnectPolicy([], ['10.96.0.1']), { allowed: ['10.1.0.0/16'] });
    const verdicts = (isTenant: boolean): boolean[] =>
      ['808:808', '10.1.0.1', '10.2.0.1', '10.96.0.1', 'a9fe:1'].map((end) =>
        ofTenants.allows(`64:ff9b::${end}`, isTenant),
      );
    expect(verdicts(false)).toEqual([true, true, true, false, false]);
    expect(verdicts(true)).toEqual([true, true, false, false, false]);
  });

  it('refuses additional addresses, such as the API server', () => {
    expect(clusterConnectPolicy([], ['10.96.0.1']).allows('10.96.0.1')).toBe(false);
  });

  it('does not treat a malformed CIDR as an empty list', () => {
    expect(() => clusterConnectPolicy(['10.0.0/8'])).toThrow('not an address or CIDR: 10.0.0/8');
  });
});

describe('the connect policy for the addresses of a tenant', () => {
  const policy = tenantConnectPolicy(clusterConnectPolicy(), { allowed: ['10.9.0.0/16'], inside: ['2001:db8:1::/48'] });

  it.each(['10.0.0.1', '172.20.0.1', '192.168.1.1', '100.64.1.1', 'fd00::1', '::ffff:10.0.0.1', '2001:db8:1::5'])(
    'refuses %s, which only a Service may lead to',
    (address) => {
      expect([policy.allows(address), policy.allows(address, true)]).toEqual([true, false]);
    },
  );

  it.each(['8.8.8.8', '2001:db8:2::5', '10.9.1.1'])('allows %s', (address) => {
    expect(policy.allows(address, true)).toBe(true);
  });

  it('is never wider than the connect policy of the proxy', () => {
    for (const address of ['127.0.0.1', 'not-an-address']) expect(policy.allows(address, true)).toBe(false);
    expect(tenantConnectPolicy(allowAll, { allowed: [] }).allows('10.0.0.1', true)).toBe(false);
  });
});

describe('the connect policy of a proxy on a laptop', () => {
  it('allows everything', () => {
    expect(allowAll.allows('127.0.0.1')).toBe(true);
  });
});
