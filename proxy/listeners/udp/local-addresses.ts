// The addresses at which a TCP socket for all addresses would answer. Node only lists those of running interfaces. Linux
// also delivers to interfaces without carrier, and to routes of type `local`, which pass-through load balancers use.

import { closeSync, openSync, readSync } from 'node:fs';
import { SocketAddress } from 'node:net';
import { networkInterfaces } from 'node:os';

/** Each address needs a socket, so larger ranges, such as 127.0.0.0/8, are left out. */
const shortestPrefix = 24;
/** The routing table of a BGP router would take seconds to read. */
const maxTableBytes = 1024 * 1024;
/** IFA_F_TENTATIVE: the address cannot be bound yet. */
const tentative = 0x40;

interface LocalAddresses {
  /** Those of running interfaces, or the one that was asked for. */
  readonly primary: readonly string[];
  /** All that the kernel's tables list, which may include primary ones. Single addresses come before ranges. */
  readonly further: readonly string[];
}

/** Link-local IPv6 addresses are left out, because they need a zone. */
export function localAddresses(host: string, read = readTable): LocalAddresses {
  if (host !== '::' && host !== '0.0.0.0') return { primary: [host], further: [] };
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  const usable = all.filter((each) => each.family === 'IPv4' || (host === '::' && each.scopeid === 0));
  const further = [...(host === '::' ? assignedIpv6(read('if_inet6')) : []), ...routedIpv4(read('fib_trie'))];
  return { primary: usable.map(({ address }) => address), further };
}

/** A line has the address, interface, prefix length, scope and flags, all in hexadecimal. */
function assignedIpv6(table: string): string[] {
  return [...table.matchAll(/^(\w{32}) \w+ \w+ 00 (\w+)/gm)]
    .filter(([, , flags = '']) => (Number.parseInt(flags, 16) & tentative) === 0)
    .map(([, hex = '']) => new SocketAddress({ address: hex.replace(/.{4}\B/g, '$&:'), family: 'ipv6' }).address);
}

/** A line such as `|-- 10.0.0.8` is followed by one for each of its routes, such as `/30 host LOCAL`. */
function routedIpv4(table: string): string[] {
  const ranges: string[][] = [];
  for (const [, network, first, routes = ''] of table.matchAll(/\|-- (\d+\.\d+\.\d+)\.(\d+)((?:\n +\/.*)+)/g)) {
    for (const [, prefix] of routes.matchAll(/\/(\d+) \S+ LOCAL/g)) {
      const length = Number(prefix) < shortestPrefix ? 0 : 2 ** (32 - Number(prefix));
      ranges.push(Array.from({ length }, (_, index) => `${network}.${Number(first) + index}`));
    }
  }
  return ranges.toSorted((a, b) => a.length - b.length).flat();
}

function readTable(name: string): string {
  const page = Buffer.allocUnsafe(4096);
  let text = '';
  let fd = -1;
  try {
    fd = openSync(`/proc/net/${name}`, 'r');
    for (let size; text.length < maxTableBytes && (size = readSync(fd, page)) > 0;)
      text += page.toString('latin1', 0, size);
  } catch {
    // Other systems, and Linux without IPv6, have no such file.
  }
  if (fd !== -1) closeSync(fd);
  return text;
}
