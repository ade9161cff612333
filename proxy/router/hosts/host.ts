// Normalizes request authorities and compiles configured hosts into patterns.
//
// Hosts are compared in lower case (RFC 3986 3.2.2), without the port, one trailing dot or the brackets of an IPv6
// literal. So `a.test.` takes the same route as `a.test`.

import { type Regexp, compile } from '#proxy/common/primitives/text/regexp.ts';
import type { HostMatch } from '#proxy/common/contract/units/units.ts';

/** The longest DNS name (RFC 1035 2.3.4) plus room for a port. Longer authorities never match. */
const maxAuthority = 262;

let lastAuthority = '';
let lastHost: string | null = '';

/** Returns null if the authority is too long or has an unclosed bracket, and `` if the request has none. */
export function hostOf(authority: string): string | null {
  // The host table and the owner normalize the same authority in turn, so caching the last one halves the work.
  if (authority === lastAuthority) return lastHost;
  lastHost = normalise(authority);
  lastAuthority = authority;
  return lastHost;
}

export interface CompiledHost {
  readonly kind: HostMatch['kind'] | 'any';
  /** Literal part, lower case; the pattern for a regular expression. */
  readonly value: string;
  readonly regexp: Regexp | null;
  /** Identical for equal hosts. */
  readonly key: string;
}

export const anyHost: CompiledHost = { kind: 'any', value: '', regexp: null, key: 'any' };

/** Compiles the hostname of a Gateway listener: `a.io`, `*.a.io`, or `` for any host. */
export function hostnamePattern(hostname: string): CompiledHost {
  if (hostname === '') return anyHost;
  const isWildcard = hostname.startsWith('*.');
  return compileHost(isWildcard ? { kind: 'suffix', value: hostname.slice(1) } : { kind: 'exact', value: hostname });
}

/**
 * Whether a pattern matches the host. Only works for the patterns of the Gateway API: an exact name, a suffix, or any
 * host.
 */
export function coversHost({ kind, value }: CompiledHost, host: string): boolean {
  return kind === 'exact' ? host === value : host.endsWith(value);
}

/** Throws RegexpError. */
export function compileHost(host: HostMatch): CompiledHost {
  const { kind } = host;
  if (kind === 'regexp') {
    // The text is lower case already, so only a pattern with capitals needs the flag.
    const pattern = host.value === host.value.toLowerCase() ? host.value : `(?i)${host.value}`;
    return { kind, value: host.value, regexp: compile(pattern), key: `regexp:${host.value}` };
  }
  let value = host.value.toLowerCase();
  if (kind === 'exact' && value.startsWith('[') && value.endsWith(']')) value = value.slice(1, -1);
  if (kind !== 'prefix' && value.endsWith('.')) value = value.slice(0, -1);
  return { kind, value, regexp: null, key: `${kind}:${value}` };
}

function normalise(authority: string): string | null {
  if (authority.length > maxAuthority) return null;
  let end = authority.length;
  let start = 0;
  if (authority.charCodeAt(0) === 0x5b) {
    end = authority.indexOf(']');
    if (end === -1) return null;
    start = 1;
  } else {
    const colon = authority.indexOf(':');
    // With several colons and no brackets there is no port to remove, so the whole text is compared.
    if (colon !== -1 && authority.indexOf(':', colon + 1) === -1) end = colon;
    if (end > 1 && authority.charCodeAt(end - 1) === 0x2e) end--;
  }
  const host = start === 0 && end === authority.length ? authority : authority.slice(start, end);
  for (let i = 0; i < host.length; i++) {
    const c = host.charCodeAt(i);
    if (c >= 0x41 && c <= 0x5a) return host.toLowerCase();
  }
  return host;
}
