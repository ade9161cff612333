import { addressBytes, ipVersion } from './ip.ts';

/**
 * Sample addresses for comparing two address lists: the first of each network, and the neighbours on both sides of it.
 * The result begins and ends with an address that is reserved for documentation, which stands for any other client.
 */
export function boundaryAddresses(networks: readonly string[]): string[] {
  const found = new Set(['203.0.113.1']);
  for (const network of networks) {
    const [address = '', length] = network.trim().split('/');
    const size = ipVersion(address) === 4 ? 4 : 16;
    const free = BigInt(length === undefined ? 0 : size * 8 - Number(length));
    const first = (BigInt(`0x${addressBytes(address, size).toString('hex')}`) >> free) << free;
    for (const value of [first, first + (1n << free), first - 1n]) {
      const hex = BigInt.asUintN(size * 8, value)
        .toString(16)
        .padStart(size * 2, '0');
      found.add(size === 4 ? Buffer.from(hex, 'hex').join('.') : hex.replaceAll(/(.{4})(?!$)/g, '$1:'));
    }
  }
  return [...found.add('2001:db8::1')];
}
