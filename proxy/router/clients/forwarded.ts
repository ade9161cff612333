// Tells the upstream where a request came from. X-Forwarded-For, -Proto, -Host, -Port and Forwarded (RFC 7239) are
// always written; the request ID is written if enabled. Values from a trusted peer are kept and extended. From any
// other peer, all forwarding headers are removed, including those we never write, because upstreams assume that the
// gateway set them.

import type { Scheme } from '#proxy/protocols/exchange/exchange.ts';
import { type HeaderList, sameName } from '#proxy/protocols/exchange/headers.ts';
import { type CidrSet, ipVersion } from '#proxy/common/primitives/net/ip.ts';
import { maxElements, readForwarded } from './forwarded-elements.ts';
import { nodeAddress, statedAddress } from './stated-address.ts';

/** One hop of a request: the peer that sent it and what it asked for. */
export interface Hop {
  readonly peer: string;
  readonly scheme: Scheme;
  /** Authority as received, with its port; `` when there was none. */
  readonly host: string;
  /** Empty if request IDs are disabled. */
  readonly requestId: string;
}

export function writeForwarded(headers: HeaderList, hop: Hop, trusted: CidrSet): void {
  if (trusted.size > 0 && trusted.has(hop.peer)) addTo(headers, hop);
  else replace(headers, hop);
}

/** Host and ID were validated when they were parsed or generated. Only the address needs a check. */
function replace(headers: HeaderList, hop: Hop): void {
  dropStated(headers, hop.requestId !== '');
  if (ipVersion(hop.peer) === 0) headers.append('X-Forwarded-For', hop.peer);
  else headers.appendValid('X-Forwarded-For', hop.peer);
  headers.appendValid('X-Forwarded-Proto', hop.scheme);
  if (hop.host !== '') headers.appendValid('X-Forwarded-Host', hop.host);
  headers.appendValid('X-Forwarded-Port', portOf(hop.host, hop.scheme));
  headers.appendValid('Forwarded', element(hop));
  if (hop.requestId !== '') headers.appendValid('X-Request-Id', hop.requestId);
}

/** Appends a trusted peer to the chain that it sent. */
function addTo(headers: HeaderList, hop: Hop): void {
  // Everything written here comes from the existing fields, the peer's address, and the validated host and ID.
  const isValid = headers.checked === headers.length && ipVersion(hop.peer) !== 0;
  let stated = headers.joined('forwarded');
  const elements = stated === '' ? [] : readForwarded(stated);
  // A malformed header is not extended.
  if (elements === null) stated = '';
  const client = headers.get('x-real-ip');
  let chain = headers.joined('x-forwarded-for');
  if (chain === '' && elements !== null) chain = elements.map(({ address }) => address || 'unknown').join(', ');
  if (client !== undefined) {
    // Used only if the other headers are absent, as in realIp().
    const alone = !headers.has('x-forwarded-for') && !headers.has('forwarded');
    if (alone && statedAddress(client.trim()) !== '') chain = client.trim();
    const bare = withoutPorts(client);
    if (bare !== client) headers.set('X-Real-Ip', bare);
  }
  const addresses = withoutPorts(chain);
  headers.set('X-Forwarded-For', addresses === '' ? hop.peer : `${addresses}, ${hop.peer}`);
  if (!headers.has('x-forwarded-proto')) headers.append('X-Forwarded-Proto', hop.scheme);
  if (hop.host !== '' && !headers.has('x-forwarded-host')) headers.append('X-Forwarded-Host', hop.host);
  if (!headers.has('x-forwarded-port')) headers.append('X-Forwarded-Port', statedPort(headers, hop));
  if (hop.requestId !== '') headers.set('X-Request-Id', hop.requestId);
  const before = stated === '' ? elementsOf(chain) : stated;
  headers.set('Forwarded', before === '' ? element(hop) : `${before}, ${element(hop)}`);
  if (isValid) headers.checked = headers.length;
}

/** Derived from the original request as the peer reports it. */
function statedPort(headers: HeaderList, { host, scheme }: Hop): string {
  const proto = headers.get('x-forwarded-proto')?.toLowerCase();
  return portOf(headers.get('x-forwarded-host') ?? host, proto === 'https' || proto === 'http' ? proto : scheme);
}

/**
 * The port that the client asked for, which may differ from the listening port: the digits after the last colon.
 * Scanning from the end stops immediately for most hosts without a port, and at the bracket of an IPv6 address.
 */
function portOf(host: string, scheme: Scheme): string {
  let from = host.length;
  while (from > 0 && isDigit(host.charCodeAt(from - 1))) from--;
  if (from > 0 && from < host.length && host.charCodeAt(from - 1) === colon) return host.slice(from);
  return scheme === 'https' ? '443' : '80';
}

const colon = 0x3a;

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}

/** One forwarded-element (RFC 7239 4). */
function element({ peer, scheme, host }: Hop): string {
  const start = `for=${node(peer)};proto=${scheme}`;
  return host === '' ? start : `${start};host=${isToken(host) ? host : `"${host}"`}`;
}

/** Most servers read bare addresses only in X-Forwarded-For and X-Real-Ip; the ports stay in Forwarded. */
function withoutPorts(chain: string): string {
  if (!chain.includes(':')) return chain;
  return chain
    .split(',')
    .map((entry) => statedAddress(entry.trim()) || entry.trim())
    .join(', ');
}

/** Converts X-Forwarded-For to Forwarded (RFC 7239 7.4). Entries that are not addresses become `unknown`. */
function elementsOf(chain: string): string {
  if (chain === '') return '';
  return chain
    .split(',')
    .slice(-maxElements)
    .map((entry) => `for=${node(entry.trim())}`)
    .join(', ');
}

/** An IPv6 address needs brackets, and brackets or a port need quotes (RFC 7239 6). */
function node(entry: string): string {
  // RFC 7239 allows no IPv6 zone here, and its text could end the quotes.
  const zone = entry.indexOf('%');
  if (ipVersion(entry) === 0) return zone !== -1 || nodeAddress(entry) === '' ? 'unknown' : `"${entry}"`;
  if (!entry.includes(':')) return entry;
  return `"[${zone === -1 ? entry : entry.slice(0, zone)}]"`;
}

/** An authority never needs escaping inside quotes, and most need no quotes. */
function isToken(host: string): boolean {
  for (let i = 0; i < host.length; i++) {
    const c = host.charCodeAt(i);
    const fine = (c >= 0x61 && c <= 0x7a) || (c >= 0x30 && c <= 0x39) || c === 0x2e || c === 0x2d;
    if (!fine && (c < 0x41 || c > 0x5a)) return false;
  }
  return true;
}

function dropStated(headers: HeaderList, withId: boolean): void {
  const { names, values } = headers;
  let to = 0;
  let { checked } = headers;
  for (let from = 0; from < names.length; from++) {
    const name = names[from] as string;
    if (statesOrigin(name) || (withId && sameName(name, 'x-request-id'))) {
      if (from < headers.checked) checked--;
      continue;
    }
    if (to !== from) {
      names[to] = name;
      values[to] = values[from] as string;
    }
    to++;
  }
  if (to === names.length) return;
  headers.checked = checked;
  names.length = to;
  values.length = to;
}

/** Forwarded, X-Real-Ip, and any name that begins with `X-Forwarded-`. */
function statesOrigin(name: string): boolean {
  const { length } = name;
  if (length === 9) {
    const first = name.charCodeAt(0) | 0x20;
    if (first !== 0x66 && first !== 0x78) return false;
    const lower = name.toLowerCase();
    return lower === 'forwarded' || lower === 'x-real-ip';
  }
  return length > 12 && (name.charCodeAt(0) | 0x20) === 0x78 && name.slice(0, 12).toLowerCase() === 'x-forwarded-';
}
