import { describe, expect, it } from 'vitest';
import { isAddress, publishedAddresses, serviceAddresses } from './addresses.ts';

const loadBalancer = (...ingress: readonly object[]) => ({ status: { loadBalancer: { ingress } } });

describe('addresses of a status', () => {
  it('are distinguished from host names, sorted and deduplicated', () => {
    expect(
      publishedAddresses(['b.example.org', '203.0.113.7', '2001:DB8::1', 'A.example.org', '203.0.113.7', '']),
    ).toEqual([
      { ip: '2001:db8::1' },
      { ip: '203.0.113.7' },
      { hostname: 'a.example.org' },
      { hostname: 'b.example.org' },
    ]);
  });

  it.each(['1.2.3', '300.1.1.1', 'a_b', '-a.io', 'a..io', 'http://a.io', `${'a'.repeat(64)}.io`])(
    'do not include %s',
    (text) => {
      expect(isAddress(text)).toBe(false);
      expect(publishedAddresses([text])).toEqual([]);
    },
  );
});

describe('addresses of a Service', () => {
  it.each<readonly [string, object, string]>([
    [
      'of a load balancer: what it got, and its external ones',
      {
        spec: { type: 'LoadBalancer', clusterIP: '10.96.0.1', externalIPs: ['203.0.113.8'] },
        ...loadBalancer({ ip: '203.0.113.7' }),
      },
      '203.0.113.7 203.0.113.8',
    ],
    ['a name', { spec: { type: 'LoadBalancer' }, ...loadBalancer({ hostname: 'lb.example.org' }) }, 'lb.example.org'],
    [
      'the address of a point that has a name too',
      { spec: { type: 'LoadBalancer' }, ...loadBalancer({ ip: '203.0.113.7', hostname: 'lb.example.org' }) },
      '203.0.113.7',
    ],
    ['none yet', { spec: { type: 'LoadBalancer', clusterIP: '10.96.0.1' } }, ''],
    ['of a NodePort its own', { spec: { type: 'NodePort', clusterIP: '10.96.0.1' } }, '10.96.0.1'],
    [
      'of a NodePort rather the external ones',
      { spec: { type: 'NodePort', clusterIP: '10.96.0.1', externalIPs: ['203.0.113.8'] } },
      '203.0.113.8',
    ],
    ['of a ClusterIP its own', { spec: { type: 'ClusterIP', clusterIP: '10.96.0.1' } }, '10.96.0.1'],
    ['of a headless one none', { spec: { type: 'ClusterIP', clusterIP: 'None' } }, ''],
    [
      'of an ExternalName where it leads',
      { spec: { type: 'ExternalName', externalName: 'a.example.org' } },
      'a.example.org',
    ],
    ['of what is none', { spec: 7, status: 'x' }, ''],
  ])('%s', (_, service, expected) => {
    const found = serviceAddresses(service as Readonly<Record<string, unknown>>);
    expect(found.map((each) => ('ip' in each ? each.ip : each.hostname)).join(' ')).toBe(expected);
  });
});
