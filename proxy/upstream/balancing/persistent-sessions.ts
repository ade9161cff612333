// Keeps the sessions of a Gateway API route on their endpoints. The gateway issues the token, in a cookie or a header.

import type { PersistenceContent } from '#proxy/common/contract/units/session-persistence.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { formatSessionTokens, isSessionTokenList, sessionTokensOf } from '#proxy/protocols/exchange/session-token.ts';
import type { UpstreamRequest } from '../upstream.ts';
import type { NamedTarget } from './hashing.ts';
import { serverDigest } from './sticky.ts';

export class PersistentSessions<T extends NamedTarget> {
  private readonly spec: PersistenceContent;
  private readonly byDigest: ReadonlyMap<string, T>;

  constructor(spec: PersistenceContent, usable: readonly T[]) {
    this.spec = spec;
    this.byDigest = new Map(usable.map((target) => [serverDigest(target.id), target]));
  }

  /**
   * Returns the endpoint of the request's session. Null if the request has no usable session, so that the pool's policy
   * decides.
   */
  find(request: UpstreamRequest, passed?: ReadonlySet<T>): T | null {
    const token = sessionTokensOf(request.headers, this.spec).find(({ backend }) => backend === this.spec.backend);
    const target = token && this.byDigest.get(token.server);
    return target === undefined || passed?.has(target) === true ? null : target;
  }

  /**
   * Adds a new session token for `target` to the response, unless the request already has a session on that endpoint.
   */
  mark(request: UpstreamRequest, target: T, response: HeaderList): void {
    if (this.find(request)?.id === target.id) return;
    const { name, backend, timeout, attributes } = this.spec;
    const endsAt = timeout === 0 ? 0 : Math.ceil((Date.now() + timeout) / 1000);
    const others = sessionTokensOf(request.headers, this.spec).filter((token) => token.backend !== backend);
    const value = formatSessionTokens([{ backend, server: serverDigest(target.id), endsAt }, ...others]);
    if (this.spec.in === 'header') return response.set(name, value);
    // Browsers drop cookies with these prefixes unless they are secure.
    const isSecure = request.scheme === 'https' || /^__(?:host|secure)-/i.test(name);
    response.append('Set-Cookie', `${name}=${value}${attributes}${isSecure ? '; Secure' : ''}`);
  }
}

/** Whether `pair` starts with the `name=value` of the cookie that holds the session tokens for `spec`. */
export function isSessionCookie(spec: PersistenceContent | undefined, pair: string): boolean {
  if (spec?.in !== 'cookie' || !pair.startsWith(`${spec.name}=`)) return false;
  return isSessionTokenList(pair.slice(spec.name.length + 1).split(';', 1)[0] ?? '');
}
