// Tells the upstream where a request came from. X-Forwarded-For, -Proto, -Host, -Port and Forwarded (RFC 7239) are
// always written; the request ID is written if enabled. Values from a trusted peer are kept and extended. From any
// other peer, all forwarding headers are removed, including those we never write, because upstreams assume that the
// gateway set them. A peer that may only state the client's address keeps X-Forwarded-For from that address on.
//
// Forwarded always says the same as the X-Forwarded-* fields, because Spring and Rack prefer it. Only its first element
// has `proto` and `host`, since some servers read the first value and others the last. If a route or a filter sets an
// X-Forwarded-* field later, Forwarded follows, unless that route or filter has set Forwarded itself.

import { normalName } from '#proxy/protocols/exchange/copies.ts';
import type { Scheme } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList, sameName } from '#proxy/protocols/exchange/headers.ts';
import { type CidrSet, ipVersion, unmapped } from '#proxy/common/primitives/net/ip.ts';
import { validAuthority } from '#proxy/protocols/http/authority.ts';
import { validToken } from '#proxy/protocols/http/chars.ts';
import { clientElement, type ForwardedElement, maxElements, readForwarded } from './forwarded-elements.ts';
import { parseForwardedNode, parseForwardedAddress } from './forwarded-address.ts';

/** One hop of a request: the peer that sent it and what it asked for. */
export interface Hop {
  readonly peer: string;
  /** The client's address. It only differs from `peer` if the port believes that peer. */
  readonly realIp?: string;
  /** The client's protocol. It only differs from that of the connection if the port believes the peer. */
  readonly scheme: Scheme;
  /** Authority as received, with its port; `` when there was none. */
  readonly host: string;
  /** Empty if request IDs are disabled. */
  readonly requestId: string;
}

/** Returns the forwarding headers that were removed because the peer is not trusted, or null. */
export function writeForwarded(headers: HeaderList, hop: Hop, trusted: CidrSet): HeaderList | null {
  headers.watch(null);
  let dropped: HeaderList | null = null;
  if (trusted.size > 0 && trusted.has(hop.peer)) addTo(headers, hop, trusted);
  else if (hop.realIp === hop.peer || hop.realIp === undefined) dropped = replace(headers, hop);
  else dropped = replaceExceptAddresses(headers, hop, hop.realIp);
  headers.watch(followChange);
  return dropped;
}

/**
 * A forwarding header as the peer sent it, trusted or not. If it sent none, that is the value which the gateway has written.
 * `dropped` is the result of writeForwarded().
 */
export function sentForwardingHeader(headers: HeaderList, dropped: HeaderList | null, lower: string): string {
  const [current, sent] = [headers.joined(lower), dropped?.joined(lower) ?? ''];
  // The last address is that of the peer.
  if (lower === 'x-forwarded-for') return sent || current.replace(/,[^,]*$/, '');
  // Only a filter can have set any other header, as a login does with X-Forwarded-User.
  return /^(?:forwarded|x-request-id|x-forwarded-(?:proto|host|port))$/.test(lower) ? sent || current : current || sent;
}

/** Makes Forwarded, if there is one, agree with the X-Forwarded-* fields, now and after later changes. */
export function alignForwarded(headers: HeaderList): void {
  if (!headers.has('forwarded')) return;
  const elements = readForwarded(headers.joined('forwarded')) ?? [];
  const chain = headers.joined('x-forwarded-for');
  const isKept = chain === '' || hasSameAddresses(elements, chain);
  headers.set('Forwarded', withOrigin(isKept ? pairsOf(elements) : elementsOf(chain), headers, elements[0]));
  headers.watch(followChange);
}

function followChange(headers: HeaderList, name: string): void {
  if (sameName(name, 'forwarded')) headers.watch(null);
  else if (name.length > 12 && name.length < 18 && /^x-forwarded-(for|proto|host|port)$/i.test(name))
    alignForwarded(headers);
}

/** The host that the client asked for, according to the forwarding headers; `` if they have no valid one. */
export function forwardedHost(headers: HeaderList): string {
  const host = firstOf(headers, 'x-forwarded-host') ?? '';
  return validAuthority(host) ? host : '';
}

/** Host and ID were validated when they were parsed or generated. Only the address needs a check. */
function replace(headers: HeaderList, hop: Hop): HeaderList | null {
  const dropped = dropForwardingHeaders(headers, hop.requestId !== '');
  if (ipVersion(hop.peer) === 0) headers.append('X-Forwarded-For', hop.peer);
  else headers.appendValid('X-Forwarded-For', hop.peer);
  headers.appendValid('X-Forwarded-Proto', hop.scheme);
  if (hop.host !== '') headers.appendValid('X-Forwarded-Host', hop.host);
  headers.appendValid('X-Forwarded-Port', portOf(hop.host, hop.scheme));
  headers.appendValid('Forwarded', element(hop));
  if (hop.requestId !== '') headers.appendValid('X-Request-Id', hop.requestId);
  return dropped;
}

/** Entries of X-Forwarded-For to the left of the client's address are dropped, because the client may have invented them. */
function replaceExceptAddresses(headers: HeaderList, hop: Hop, realIp: string): HeaderList | null {
  const sent = headers
    .joined('x-forwarded-for')
    .split(',')
    .slice(-maxElements)
    .map((entry) => unmapped(parseForwardedAddress(entry.trim())) || 'unknown');
  const proxies = sent.slice(sent.lastIndexOf(realIp) + 1);
  const dropped = replace(headers, hop);
  headers.set('X-Forwarded-For', [realIp, ...proxies, hop.peer].join(', '));
  alignForwarded(headers);
  return dropped;
}

/** Appends a trusted peer to the chain that it sent. */
function addTo(headers: HeaderList, hop: Hop, trusted: CidrSet): void {
  dropOtherOwnSpellings(headers, hop.requestId !== '');
  // Everything written here comes from the existing fields, the peer's address, and the validated host and ID.
  const isValid = headers.checked === headers.length && ipVersion(hop.peer) !== 0;
  const sent = headers.joined('forwarded');
  // A malformed header is not extended.
  const elements = sent === '' ? noElements : (readForwarded(sent) ?? noElements);
  const chain = forwardedChain(headers, elements);
  // A peer that only writes X-Forwarded-For may have passed on a Forwarded that the client made up.
  const isKept = elements.length > 0 && hasSameAddresses(elements, chain);
  const addresses = withoutPorts(chain);
  headers.set('X-Forwarded-For', addresses === '' ? hop.peer : `${addresses}, ${hop.peer}`);
  const { proto = '', host = '' } = clientElement(elements, trusted) ?? noElement;
  addOrigin(headers, isScheme(proto) ? proto : hop.scheme, isKept && validAuthority(host) ? host : hop.host);
  if (hop.requestId !== '') headers.set('X-Request-Id', hop.requestId);
  const all = isKept ? pairsOf(elements) : elementsOf(chain);
  all.push(`for=${node(hop.peer)}`);
  headers.set('Forwarded', withOrigin(all, headers, undefined));
  if (isValid) headers.checked = headers.length;
}

const noElements: readonly ForwardedElement[] = [];
const noElement: Partial<ForwardedElement> = {};

/**
 * Returns the addresses that precede the trusted peer, from the header that realIp() also uses. As a side effect,
 * removes the port from X-Real-Ip.
 */
function forwardedChain(headers: HeaderList, elements: readonly ForwardedElement[]): string {
  const chain = headers.joined('x-forwarded-for') || elements.map(({ address }) => address || 'unknown').join(', ');
  const client = headers.get('x-real-ip');
  if (client === undefined) return chain;
  const bare = withoutPorts(client);
  if (bare !== client) headers.set('X-Real-Ip', bare);
  const alone = !headers.has('x-forwarded-for') && !headers.has('forwarded');
  return alone && parseForwardedAddress(client.trim()) !== '' ? client.trim() : chain;
}

/**
 * Adds X-Forwarded-Proto, -Host and -Port if the peer has not sent them. The port is derived from the host and protocol
 * that the peer reports.
 */
function addOrigin(headers: HeaderList, scheme: Scheme, host: string): void {
  const sentProto = firstOf(headers, 'x-forwarded-proto')?.toLowerCase();
  const sentHost = firstOf(headers, 'x-forwarded-host');
  if (sentProto === undefined) headers.append('X-Forwarded-Proto', scheme);
  if (sentHost === undefined && host !== '') headers.append('X-Forwarded-Host', host);
  if (!headers.has('x-forwarded-port'))
    headers.append('X-Forwarded-Port', portOf(sentHost ?? host, isScheme(sentProto) ? sentProto : scheme));
}

/**
 * Joins the elements, and adds the client's protocol and host from X-Forwarded-* to the first element. If such a field
 * is absent, the value of `former` is used.
 */
function withOrigin(elements: string[], headers: HeaderList, former: ForwardedElement | undefined): string {
  const proto = firstOf(headers, 'x-forwarded-proto')?.toLowerCase() ?? former?.proto ?? '';
  let host = firstOf(headers, 'x-forwarded-host') ?? former?.host ?? '';
  const port = firstOf(headers, 'x-forwarded-port') ?? '';
  if (host !== '' && port !== '' && port !== portOf(host, proto === 'https' ? proto : 'http') && /^\d+$/.test(port))
    host = `${host.replace(/:\d*$/, '')}:${port}`;
  let first = elements[0] ?? 'for=unknown';
  if (validToken(proto)) first += `;proto=${proto}`;
  if (validAuthority(host)) first += hostPair(host);
  for (let i = 1; i < elements.length; i++) first += `, ${elements[i]}`;
  return first;
}

/** Proxies may append to any X-Forwarded-* field. The first entry describes the client's request. */
function firstOf(headers: HeaderList, lower: string): string | undefined {
  const value = headers.get(lower);
  const comma = value?.indexOf(',') ?? -1;
  return comma === -1 ? value : value?.slice(0, comma).trim();
}

function isScheme(text: string | undefined): text is Scheme {
  return text === 'https' || text === 'http';
}

function hasSameAddresses(elements: readonly ForwardedElement[], chain: string): boolean {
  const entries = chain.split(',');
  if (entries.length !== elements.length) return false;
  return entries.every((entry, at) => unmapped(parseForwardedAddress(entry.trim())) === elements[at]?.address);
}

function pairsOf(elements: readonly ForwardedElement[]): string[] {
  return elements.map(({ pairs }) => pairs || 'for=unknown');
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
  return host === '' ? start : start + hostPair(host);
}

function hostPair(host: string): string {
  return isToken(host) ? `;host=${host}` : `;host="${host}"`;
}

/** Most servers read bare addresses only in X-Forwarded-For and X-Real-Ip; the ports stay in Forwarded. */
function withoutPorts(chain: string): string {
  if (!chain.includes(':')) return chain;
  return chain
    .split(',')
    .map((entry) => parseForwardedAddress(entry.trim()) || entry.trim())
    .join(', ');
}

/** Converts X-Forwarded-For to elements of Forwarded (RFC 7239 7.4). Entries that are not addresses become `unknown`. */
function elementsOf(chain: string): string[] {
  if (chain === '') return [];
  if (!chain.includes(',')) return [`for=${node(chain.trim())}`];
  return chain
    .split(',')
    .slice(-maxElements)
    .map((entry) => `for=${node(entry.trim())}`);
}

/** An IPv6 address needs brackets, and brackets or a port need quotes (RFC 7239 6). */
function node(entry: string): string {
  // RFC 7239 allows no IPv6 zone here, and its text could end the quotes.
  const zone = entry.indexOf('%');
  if (ipVersion(entry) === 0) return zone !== -1 || parseForwardedNode(entry) === '' ? 'unknown' : `"${entry}"`;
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

function dropForwardingHeaders(headers: HeaderList, withId: boolean): HeaderList | null {
  const { names, values } = headers;
  let dropped: HeaderList | null = null;
  let to = 0;
  let { checked } = headers;
  for (let from = 0; from < names.length; from++) {
    const name = names[from] as string;
    if (isOwnHeader(name, withId)) {
      if (from < headers.checked) checked--;
      (dropped ??= new HeaderList()).append(name, values[from] as string);
      continue;
    }
    if (to !== from) {
      names[to] = name;
      values[to] = values[from] as string;
    }
    to++;
  }
  if (dropped === null) return null;
  headers.checked = checked;
  names.length = to;
  values.length = to;
  return dropped;
}

/** A trusted peer vouches for the usual spellings only. It passes on a client's `X_Forwarded_For` like any other header. */
function dropOtherOwnSpellings(headers: HeaderList, withId: boolean): void {
  for (let i = headers.length - 1; i >= 0; i--) {
    const name = headers.names[i] ?? '';
    if (otherSpelling.test(name) && isOwnHeader(name, withId)) headers.delete(name.toLowerCase());
  }
}

const otherSpelling = /^x[a-z-]*[^a-z\d-]/i;
const forwardedPrefix = /^x[^a-z\d]forwarded[^a-z\d]/i;

/** Forwarded, X-Real-Ip, `X-Forwarded-*`, and with `withId` X-Request-Id, in any spelling that normalName() unites. */
function isOwnHeader(name: string, withId: boolean): boolean {
  const { length } = name;
  if ((name.charCodeAt(0) | 0x20) !== 0x78) return length === 9 && sameName(name, 'forwarded');
  if (length > 12) return forwardedPrefix.test(name);
  if (length === 9) return normalName(name) === 'x-real-ip';
  return withId && length === 12 && normalName(name) === 'x-request-id';
}
