import { fc } from '#test/support/property.ts';
import { describe, expect, it } from 'vitest';
import { BlockList, isIP } from 'node:net';
import { CidrError, CidrSet, ipVersion } from './ip.ts';
import { clientNetwork, sameAddress, unmapped } from './ip.ts';

describe('ipVersion', () => {
  it.each([
    ['1.2.3.4', 4],
    ['255.255.255.255', 4],
    ['::ffff:1.2.3.4', 4],
    ['::FFFF:0102:0304', 4],
    ['::', 6],
    ['::1', 6],
    ['1::', 6],
    ['1:2:3:4:5:6:7:8', 6],
    ['1:2:3:4:5:6:7::', 6],
    ['::1.2.3.4', 6],
    ['1:2:3:4:5:6:1.2.3.4', 6],
    ['fe80::1%eth0', 6],
    ['', 0],
    ['1.2.3', 0],
    ['1.2.3.4.5', 0],
    ['1.2.3.', 0],
    ['01.2.3.4', 0],
    ['1.2.3.256', 0],
    ['1.2.3.4 ', 0],
    ['1.2.3.4:80', 0],
    [':', 0],
    [':::', 0],
    ['1:', 0],
    [':1', 0],
    ['1::2::3', 0],
    ['1:2:3:4:5:6:7:8:9', 0],
    ['1:2:3:4:5:6:7::8', 0],
    ['12345::', 0],
    ['::g', 0],
    ['1:2:3:4:5:6:7:1.2.3.4', 0],
    ['[::1]', 0],
  ])('reads %j as version %j', (text, version) => {
    expect(ipVersion(text)).toBe(version);
  });

  it('agrees with Node on what is a valid address', async () => {
    const piece = fc.constantFrom('0', '1', '12', 'abcd', 'ffff', ':', '::', '.', '255', '256', '1.2.3.4', 'g', '00');
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 12 }), (pieces) => {
        const text = pieces.join('');
        const mine = ipVersion(text);
        const mapped = mine === 4 && text.includes(':');
        // The only address that Node accepts and this code refuses has the form `1:2:3:4:5:6:7::8`, where `::` stands
        // for no group.
        const full = isIP(text) === 6 && text.includes('::') && groupsOf(text) === 8;
        expect(mine, text).toBe(full ? 0 : mapped ? 4 : isIP(text));
      }),
      { numRuns: 2000 },
    );
  });
});

function groupsOf(text: string): number {
  const groups = text.split(':').filter((group) => group !== '');
  return groups.length + (text.includes('.') ? 1 : 0);
}

describe('CidrSet', () => {
  it.each([
    [['10.0.0.0/8'], '10.255.255.255', true],
    [['10.0.0.0/8'], '11.0.0.0', false],
    [['10.0.0.0/8'], '9.255.255.255', false],
    [['10.1.2.3/8'], '10.200.0.1', true],
    [['10.0.0.1'], '10.0.0.1', true],
    [['10.0.0.1'], '10.0.0.2', false],
    [['0.0.0.0/0'], '255.255.255.255', true],
    [['0.0.0.0/0'], '::1', false],
    [['::/0'], '1.2.3.4', false],
    [['10.0.0.0/8'], '::ffff:10.0.0.1', true],
    [['::ffff:10.0.0.0/104'], '10.9.9.9', true],
    [['fd00::/8'], 'fdff::1', true],
    [['fd00::/8'], 'fe00::', false],
    [['2001:db8::/33'], '2001:db8:7fff::1', true],
    [['2001:db8::/33'], '2001:db8:8000::', false],
    [['fe80::/10'], 'fe80::1%eth0', true],
    [['10.0.0.0/8'], 'not an address', false],
    [[], '10.0.0.1', false],
  ])('%j contains %j: %j', (entries, address, expected) => {
    expect(new CidrSet(entries).has(address)).toBe(expected);
  });

  it.each([
    '',
    '10.0.0.0/33',
    '10.0.0.0/',
    '10.0.0.0/-1',
    '10.0.0.0/8x',
    '10.0.0/8',
    'fd00::/129',
    '::ffff:1.2.3.4/95',
    'a.test',
    'fe80::1%e/64',
  ])('refuses %j and names it', (entry) => {
    expect(() => new CidrSet(['10.0.0.1', entry])).toThrow(CidrError);
    expect(() => new CidrSet([entry])).toThrow(`"${entry}"`);
  });

  // Except for ::/0, which contains IPv4 addresses in Node but not in Go, and therefore not in Easegress.
  it("agrees with Node's BlockList for many entries", async () => {
    const address = fc.oneof(
      fc
        .tuple(fc.constantFrom(1, 2), fc.nat(3), fc.constantFrom(0, 128), fc.nat(255))
        .map((octets) => octets.join('.')),
      fc
        .tuple(fc.constantFrom('fd', 'fe'), fc.nat(3), fc.nat(65535))
        .map(([head, a, b]) => `${head}0${a}::${b.toString(16)}`),
    );
    const entry = fc
      .tuple(address, fc.integer({ min: 1, max: 128 }))
      .map(([text, n]) => ({ text, prefix: text.includes(':') ? n : n % 33 }));
    await fc.assert(
      fc.property(fc.array(entry, { maxLength: 40 }), fc.array(address, { maxLength: 20 }), (entries, addresses) => {
        const mine = new CidrSet(entries.map(({ text, prefix }) => `${text}/${prefix}`));
        const theirs = new BlockList();
        for (const { text, prefix } of entries) theirs.addSubnet(text, prefix, text.includes(':') ? 'ipv6' : 'ipv4');
        for (const each of addresses) {
          expect(mine.has(each), each).toBe(theirs.check(each, each.includes(':') ? 'ipv6' : 'ipv4'));
        }
      }),
    );
  });
});

describe('clientNetwork', () => {
  it.each([
    ['192.0.2.7', '192.0.2.7'],
    ['::ffff:192.0.2.7', '192.0.2.7'],
    ['2001:db8:1:2::1', '20010db8:10002::/64'],
    ['2001:db8:1:2:ffff::ffff', '20010db8:10002::/64'],
    ['2001:db8:1:3::1', '20010db8:10003::/64'],
    ['::1', '0:0::/64'],
    ['unix', 'unix'],
    ['', ''],
  ])('counts %j as %j', (address, network) => {
    expect(clientNetwork(address)).toBe(network);
  });
});

describe('addresses', () => {
  it('compares addresses, not text', () => {
    expect(sameAddress('::1', '0:0:0:0:0:0:0:1')).toBe(true);
    expect(sameAddress('1.2.3.4', '::ffff:1.2.3.4')).toBe(true);
    expect(sameAddress('1.2.3.4', '1.2.3.40')).toBe(false);
    expect(sameAddress('x', 'x')).toBe(false);
    expect(sameAddress('0.0.0.1', '::1')).toBe(false);
  });

  it('writes an IPv4-mapped address as plain IPv4', () => {
    expect(unmapped('::ffff:192.168.0.255')).toBe('192.168.0.255');
    expect(unmapped('::1')).toBe('::1');
    expect(unmapped('1.2.3.4')).toBe('1.2.3.4');
  });
});
