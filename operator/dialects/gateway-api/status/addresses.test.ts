import { expect, it } from 'vitest';
import { assignAddresses } from './addresses.ts';

const request = (routability: string, value = '') => ({ routability, value });
const clusterIps = ['10.96.0.7'];
const ip = (value: string) => ({ type: 'IPAddress', value }) as const;
const balanced = { defaults: [ip('203.0.113.7')], clusterIps };
const internal = { defaults: clusterIps.map(ip), clusterIps };

it.each([
  [undefined, balanced, ['203.0.113.7 '], 'AddressesAssigned'],
  [undefined, internal, ['10.96.0.7 Cluster'], 'AddressesAssigned'],
  [undefined, { defaults: [], clusterIps }, [], 'NotAssigned'],
  [[request('Cluster')], balanced, ['10.96.0.7 Cluster'], 'AddressesAssigned'],
  [[request(''), request('Cluster')], balanced, ['10.96.0.7 Cluster', '203.0.113.7 '], 'AddressesAssigned'],
  [[request(''), request('Cluster')], internal, ['10.96.0.7 Cluster'], 'PartiallyAssigned'],
  [[request('Cluster', '10.96.0.8')], balanced, [], 'NotAssigned'],
  [[request('testing.x-k8s.io/sentinel')], balanced, ['203.0.113.7 testing.x-k8s.io/sentinel'], 'AddressesAssigned'],
  [[request('example.com/private')], balanced, [], 'NotAssigned'],
])('gives the requests %j of %j the addresses %j', (requests, available, expected, reason) => {
  const { addresses, condition } = assignAddresses(requests, available, 1);
  expect([addresses.map(({ value, routability }) => `${value} ${routability}`), condition.reason]).toEqual([
    expected,
    reason,
  ]);
});
