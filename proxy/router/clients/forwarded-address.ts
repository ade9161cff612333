// Parses the address in one entry of a forwarding header. X-Forwarded-For and X-Real-Ip may hold a bare address or a
// Forwarded node (RFC 7239 6): Azure Application Gateway adds the client's port, and others put IPv6 in brackets.

import { ipVersion, unmapped } from '#proxy/common/primitives/net/ip.ts';

/** Address in an X-Forwarded-For entry or X-Real-Ip value, without its port. Empty if it is invalid. */
export function parseForwardedAddress(entry: string): string {
  return ipVersion(entry) === 0 ? parseForwardedNode(entry) : entry;
}

/** `192.0.2.7`, `192.0.2.7:80`, `[2001:db8::7]`, `[2001:db8::7]:80`; `` for `unknown`, `_hidden` and anything else. */
export function parseForwardedNode(node: string): string {
  if (node.startsWith('[')) {
    const end = node.indexOf(']');
    if (end === -1 || !isPort(node.slice(end + 1))) return '';
    const address = node.slice(1, end);
    return ipVersion(address) === 0 || !address.includes(':') ? '' : unmapped(address);
  }
  const colon = node.indexOf(':');
  if (colon !== -1 && !isPort(node.slice(colon))) return '';
  const address = colon === -1 ? node : node.slice(0, colon);
  return ipVersion(address) === 4 ? address : '';
}

/** Accepts an empty string, or a colon followed by a numeric or obfuscated port. */
function isPort(text: string): boolean {
  return text === '' || /^:(?:\d{1,5}|_[\w.-]+)$/.test(text);
}
