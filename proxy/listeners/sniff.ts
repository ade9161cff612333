// Detects the protocol of a connection by its first bytes: HTTP/1.1, or HTTP/2 with prior knowledge (RFC 9113 3.3).

import { preface } from '#proxy/protocols/http2/frames.ts';
import type { ProtocolName } from './protocols.ts';

const handshakeRecord = 0x16;
const SP = 32;
const CR = 13;

/**
 * Returns null if more data is needed. `first` has at least one byte. The HTTP/2 preface does not start with an HTTP/1.1
 * method.
 */
export function sniff(first: Buffer): ProtocolName | 'tls' | 'unknown' | null {
  if (first[0] === handshakeRecord) return 'tls';
  if (first[0] !== preface[0]) return foreign(first) ? 'unknown' : 'http1';
  const size = Math.min(first.length, preface.length);
  if (first.compare(preface, 0, size, 0, size) !== 0) return 'http1';
  return size === preface.length ? 'http2' : null;
}

/**
 * Whether the first line has three words, but the last one is not an HTTP version, as in a malformed preface. Such a client
 * would not understand an HTTP/1.1 response (RFC 9113 3.4).
 */
function foreign(first: Buffer): boolean {
  const end = first.indexOf(CR);
  const space = first.indexOf(SP);
  if (end === -1 || space === -1 || space > end) return false;
  const version = first.indexOf(SP, space + 1) + 1;
  if (version === 0 || version > end || first.lastIndexOf(SP, end) !== version - 1) return false;
  return first.toString('latin1', version, Math.min(end, version + 5)).toLowerCase() !== 'http/';
}
