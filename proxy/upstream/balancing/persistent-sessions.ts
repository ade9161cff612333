// Keeps the sessions of a Gateway API route on their endpoints. The gateway issues the token, in a cookie or a header.

import type { PersistenceContent } from '#proxy/common/contract/units/session-persistence.ts';
import { cookieOf } from '#proxy/protocols/exchange/cookies.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import {
  formatSessionTokens,
  isSessionTokenList,
  type SessionToken,
  sessionTokensOf,
} from '#proxy/protocols/exchange/session-token.ts';
import type { UpstreamRequest } from '../upstream.ts';
import type { NamedTarget } from './hashing.ts';
import { serverDigest, targetsByDigest } from './target-lists.ts';

export class PersistentSessions<T extends NamedTarget> {
  private readonly spec: PersistenceContent;
  private readonly byDigest: ReadonlyMap<string, T>;

  constructor(spec: PersistenceContent, usable: readonly T[]) {
    this.spec = spec;
    this.byDigest = targetsByDigest(usable);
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

  /** Adds the tokens to the response from `target`, unless the request already has them as they should be. */
  mark(request: UpstreamRequest, target: T, response: HeaderList): void {
    const { name, stableName = name, attributes } = this.spec;
    const value = formatSessionTokens(this.tokensWith(request, target));
    const { headers } = request;
    if (this.spec.in === 'header') {
      // Clients know the header by its name, so the former name is sent too.
      if (value !== (headers.get(stableName) ?? headers.get(name)))
        for (const each of [name, stableName]) response.set(each, value);
      return;
    }
    if (value === cookieOf(headers, stableName)) return;
    // Browsers drop cookies with these prefixes unless they are secure.
    const isSecure = request.scheme === 'https' || /^__(?:host|secure)-/i.test(stableName);
    response.append('Set-Cookie', `${stableName}=${value}${attributes}${isSecure ? '; Secure' : ''}`);
  }

  /** Keeps the order of the request's tokens. Drops those of ended backends, so that their sessions do not move back. */
  private tokensWith(request: UpstreamRequest, target: T): SessionToken[] {
    const { backend, timeout, ended = [] } = this.spec;
    const tokens = sessionTokensOf(request.headers, this.spec).filter(
      (token) => token.backend === backend || !ended.includes(token.backend),
    );
    if (this.find(request)?.id === target.id) return tokens;
    const endsAt = timeout === 0 ? 0 : Math.ceil((Date.now() + timeout) / 1000);
    const own = { backend, server: serverDigest(target.id), endsAt };
    const at = tokens.findIndex((token) => token.backend === backend);
    return at === -1 ? [...tokens, own] : tokens.with(at, own);
  }
}

/** Whether `pair` starts with the `name=value` of the cookie that holds the session tokens for `spec`. */
export function isSessionCookie(spec: PersistenceContent | undefined, pair: string): boolean {
  if (spec?.in !== 'cookie') return false;
  const [, name, value = ''] = /^([^=]*)=([^;]*)/.exec(pair) ?? [];
  return name !== undefined && (name === spec.name || name === spec.stableName) && isSessionTokenList(value);
}
