// The hosts and ports to which a function may open connections: `db:5432`, `*.example.com:5432`, `10.0.0.0/8:6379` or
// `[fd00::1]:6379`. They are compared with what the code asks for, before it is resolved. The connect policy then checks
// the address.

import { BlockList, isIP } from 'node:net';

/** `host`: a name, or an address without brackets. */
type Destination = (host: string, port: number) => boolean;

/** Turns one such text into a test for connections. Null if the text has none of the forms above. */
export function parseDestination(text: string): Destination | null {
  const [, v6, other, digits] = /^(?:\[([\da-f:./]+)\]|([^:]+)):([1-9]\d{0,4})$/.exec(text.toLowerCase()) ?? [];
  const listed = Number(digits ?? Infinity);
  const matches = v6 !== undefined ? network(v6, 6) : (network(other ?? '', 4) ?? names(other ?? ''));
  return matches === null || listed > 65_535 ? null : (host, port) => port === listed && matches(host.toLowerCase());
}

export function isListed(destinations: readonly string[], host: string, port: number): boolean {
  return destinations.some((text) => parseDestination(text)?.(host, port) === true);
}

function network(text: string, family: 4 | 6): ((host: string) => boolean) | null {
  const maxBits = family === 4 ? 32 : 128;
  const [, address = '', bits = maxBits] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  if (isIP(address) !== family || Number(bits) > maxBits) return null;
  const list = new BlockList();
  list.addSubnet(address, Number(bits), `ipv${family}`);
  return (host) => isIP(host) === family && list.check(host, `ipv${family}`);
}

/** The last label starts with a letter, so that no name matches an address. */
function names(text: string): ((host: string) => boolean) | null {
  if (!/^(?:\*\.)?(?:[\w-]+\.)*[a-z][\w-]*\.?$/.test(text)) return null;
  return text.startsWith('*.')
    ? (host) => host.replace(/^[\w-]+\./, '*.') === text && host !== text
    : (host) => host === text;
}
