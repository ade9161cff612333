// Builds the PROXY header that identifies the client at the start of an origin connection, if the pool enables it
// (haproxy.org, proxy-protocol.txt, versions 1 and 2). The parser is in proxy/listeners.

import { addressBytes, ipVersion } from '#proxy/common/primitives/net/ip.ts';
import type { RelayedClient } from '../upstream.ts';

export type RelayVersion = 'v1' | 'v2';

const signature = Buffer.from('\r\n\r\n\0\r\nQUIT\n', 'latin1');
const version2 = 0x20;
const command = { local: 0, proxy: 1 } as const;
const family = { unspecified: 0x00, tcp4: 0x11, tcp6: 0x21 } as const;

/** `client` is null for the gateway's own requests. */
export function relayHeader(version: RelayVersion, client: RelayedClient | null): Buffer {
  const known = client !== null && ipVersion(client.address) !== 0 && ipVersion(client.localAddress) !== 0;
  if (version === 'v1') return Buffer.from(known ? line(client) : 'PROXY UNKNOWN\r\n', 'latin1');
  return known
    ? block(client)
    : Buffer.concat([signature, Buffer.of(version2 | command.local, family.unspecified, 0, 0)]);
}

function line({ address, port, localAddress, localPort }: RelayedClient): string {
  const size = sizeFor(address, localAddress);
  const [from, to] = [textOf(address, size), textOf(localAddress, size)];
  return `PROXY TCP${size === 4 ? 4 : 6} ${from} ${to} ${port} ${localPort}\r\n`;
}

function block({ address, port, localAddress, localPort }: RelayedClient): Buffer {
  const size = sizeFor(address, localAddress);
  const length = 2 * size + 4;
  const head = Buffer.of(version2 | command.proxy, size === 4 ? family.tcp4 : family.tcp6, length >> 8, length & 255);
  const ports = Buffer.of(port >> 8, port & 255, localPort >> 8, localPort & 255);
  return Buffer.concat([signature, head, addressBytes(address, size), addressBytes(localAddress, size), ports]);
}

/** Both addresses must be in one family, so IPv4 is mapped to IPv6 if they differ (RFC 4291 2.5.5.2). */
function sizeFor(a: string, b: string): 4 | 16 {
  return ipVersion(a) === 4 && ipVersion(b) === 4 ? 4 : 16;
}

function textOf(address: string, size: 4 | 16): string {
  const bytes = addressBytes(address, size);
  return size === 4 ? bytes.join('.') : bytes.toString('hex').replace(/(.{4})(?!$)/g, '$1:');
}
