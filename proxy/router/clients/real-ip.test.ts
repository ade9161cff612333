import { describe, expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { noTrust } from '#test/support/fixtures/routes.ts';
import { realIp } from './real-ip.ts';

const trusted = new CidrSet(['10.0.0.0/8']);
const proxy = '10.0.0.7';
const client = '203.0.113.9';

function headersOf(fields: Record<string, string | string[]>): HeaderList {
  return HeaderList.of(
    ...Object.entries(fields).flatMap(([name, values]) => [values].flat().map((value) => [name, value] as const)),
  );
}

describe('the real address', () => {
  it.each<[string, Record<string, string | string[]>, string, CidrSet, string]>([
    ['nobody is trusted by default', { 'X-Forwarded-For': '8.8.8.8', 'X-Real-Ip': '8.8.4.4' }, proxy, noTrust, proxy],
    [
      'an untrusted peer is not believed',
      { 'X-Forwarded-For': '8.8.8.8', 'X-Real-Ip': '8.8.4.4' },
      client,
      trusted,
      client,
    ],
    ['no headers: the peer', {}, proxy, trusted, proxy],
    [
      'what the trusted peer appended',
      { 'X-Forwarded-For': '192.168.0.1, 8.8.8.8, 9.9.9.9' },
      proxy,
      trusted,
      '9.9.9.9',
    ],
    ['past trusted proxies', { 'X-Forwarded-For': '1.1.1.1, 8.8.8.8, 10.0.0.3,10.9.9.9' }, proxy, trusted, '8.8.8.8'],
    ['over several lines', { 'X-Forwarded-For': ['8.8.8.8', '192.168.0.1'] }, proxy, trusted, '192.168.0.1'],
    [
      'what a client wrote itself does not count',
      { 'X-Forwarded-For': '8.8.8.8,192.168.0.1' },
      proxy,
      trusted,
      '192.168.0.1',
    ],
    [
      'what is no address hides what stands left of it',
      { 'X-Forwarded-For': '8.8.8.8, _x, 10.0.0.3' },
      proxy,
      trusted,
      '10.0.0.3',
    ],
    ['an empty one says nothing', { 'X-Forwarded-For': '' }, proxy, trusted, proxy],
    ['a list that ends in a comma says nothing', { 'X-Forwarded-For': '8.8.8.8,' }, proxy, trusted, proxy],
    ['all are trusted: the farthest', { 'X-Forwarded-For': '10.0.0.1, 10.0.0.2' }, proxy, trusted, '10.0.0.1'],
    ['IPv6', { 'X-Forwarded-For': 'fd00::1, 2606:4700::1' }, proxy, trusted, '2606:4700::1'],
    ['with a port', { 'X-Forwarded-For': '1.1.1.1, 8.8.8.8:17085, 10.0.0.3:80' }, proxy, trusted, '8.8.8.8'],
    [
      'IPv6 with a port',
      { 'X-Forwarded-For': '1.1.1.1, [2606:4700::1]:4711, 10.0.0.3' },
      proxy,
      trusted,
      '2606:4700::1',
    ],
    ['IPv6 in brackets', { 'X-Forwarded-For': '[2606:4700::1]' }, proxy, trusted, '2606:4700::1'],
    ['mapped IPv4 with a port', { 'X-Forwarded-For': '[::ffff:8.8.8.8]:4711' }, proxy, trusted, '8.8.8.8'],
    ['what follows the address is no port', { 'X-Forwarded-For': '8.8.8.8:80x' }, proxy, trusted, proxy],
    ['mapped IPv4', { 'X-Forwarded-For': '::ffff:8.8.8.8' }, proxy, trusted, '8.8.8.8'],
    [
      'Forwarded, from the right',
      { Forwarded: 'for=8.8.8.8;proto=https, for=9.9.9.9, for=10.0.0.3' },
      proxy,
      trusted,
      '9.9.9.9',
    ],
    ['Forwarded over several lines', { Forwarded: ['for=8.8.8.8', 'for=10.0.0.3'] }, proxy, trusted, '8.8.8.8'],
    [
      'Forwarded with a quoted IPv6 address and port',
      { Forwarded: 'For="[2001:DB8:cafe::17]:4711"' },
      proxy,
      trusted,
      '2001:DB8:cafe::17',
    ],
    ['Forwarded with a port', { Forwarded: 'for="192.0.2.43:47011"' }, proxy, trusted, '192.0.2.43'],
    [
      'Forwarded with a comma in a quoted text',
      { Forwarded: 'for=8.8.8.8;host="a, for=1.1.1.1"' },
      proxy,
      trusted,
      '8.8.8.8',
    ],
    [
      'Forwarded of somebody hidden',
      { Forwarded: 'for=8.8.8.8, for=_mallory, for=10.0.0.3' },
      proxy,
      trusted,
      '10.0.0.3',
    ],
    ['Forwarded of somebody unknown', { Forwarded: 'for=unknown' }, proxy, trusted, proxy],
    ['Forwarded that does not say for whom', { Forwarded: 'for=8.8.8.8, proto=http' }, proxy, trusted, proxy],
    ['Forwarded that cannot be read', { Forwarded: 'for=8.8.8.8, for="9.9.9.9' }, proxy, trusted, proxy],
    [
      'Forwarded with a quoted IPv6 address without brackets',
      { Forwarded: 'for="2001:db8::1"' },
      proxy,
      trusted,
      proxy,
    ],
    [
      'Forwarded beside X-Forwarded-For, which goes first',
      { Forwarded: 'for=1.1.1.1', 'X-Forwarded-For': '8.8.8.8' },
      proxy,
      trusted,
      '8.8.8.8',
    ],
    ['Forwarded of a stranger', { Forwarded: 'for=1.1.1.1' }, client, trusted, client],
    ['X-Real-Ip alone', { 'X-Real-Ip': ' 8.8.4.4 ' }, proxy, trusted, '8.8.4.4'],
    ['X-Real-Ip with a port', { 'X-Real-Ip': '8.8.4.4:17085' }, proxy, trusted, '8.8.4.4'],
    ['X-Real-Ip with IPv6 and a port', { 'X-Real-Ip': '[2606:4700::1]:4711' }, proxy, trusted, '2606:4700::1'],
    ['X-Real-Ip is no address: the peer', { 'X-Real-Ip': 'evil' }, proxy, trusted, proxy],
    ['a mapped peer is the IPv4 one', { 'X-Real-Ip': '8.8.4.4' }, '::ffff:10.0.0.7', trusted, '8.8.4.4'],
  ])('%s', (...[, fields, peer, set, expected]) => {
    expect(realIp({ headers: headersOf(fields) }, peer, set)).toBe(expected);
  });
});
