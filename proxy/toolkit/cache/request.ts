// What the cache needs to know about a request: its keys, whether it is personal, and what the client demands. It looks at
// the request both as it arrived and as the server would get it, because filters may have removed or added credentials.
// The parts of a key are separated by line breaks, which none of them can contain.

import { hash } from 'node:crypto';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { Claims } from '#proxy/pipeline/claims.ts';
import type { OriginalRequest } from '#proxy/pipeline/original-request.ts';
import { type Directives, directivesOf, nameOf, noDirectives } from './fields.ts';
import type { CachePolicy } from './policy.ts';
import type { CacheDirectory } from './store/records.ts';

type Role = 'credentials' | 'cookie' | 'key' | 'directives' | 'condition' | 'range' | 'precondition';

const headersByRole: Readonly<Record<Role, readonly string[]>> = {
  credentials: ['authorization', 'x-api-key', 'api-key', 'apikey', 'x-auth-token', 'x-access-token', 'private-token'],
  cookie: ['cookie'],
  // Servers act on these headers without naming them in Vary, so one client could otherwise poison the response for
  // everyone.
  key: [
    'origin',
    'x-forwarded-host',
    'x-forwarded-port',
    'x-forwarded-prefix',
    'x-forwarded-scheme',
    'x-host',
    'x-original-url',
    'x-rewrite-url',
    'x-http-method',
    'x-http-method-override',
    'x-method-override',
  ],
  directives: ['cache-control', 'pragma'],
  condition: ['if-none-match', 'if-modified-since'],
  range: ['range'],
  precondition: ['if-match', 'if-unmodified-since'],
};

const roles = new Map(
  // Object.entries() loses the type of the keys.
  Object.entries(headersByRole).flatMap(([role, names]) => names.map((name) => [name, role as Role] as const)),
);

/** Most names can be ruled out without converting them to lower case. */
const outlines = new Set([...roles.keys()].map(outlineOf));

export class CacheRequest {
  /** Host and target as the client knows them. */
  readonly url: string;
  /** Why only public responses may be stored or used for this request; `` for an anonymous request. */
  personal: '' | 'credentials' | 'cookie';
  readonly directives: Directives;
  isConditional = false;
  hasRange = false;
  /** The request has a precondition that only the server can evaluate (RFC 9111 4.3.2). */
  hasPrecondition = false;
  private hasCredentials = false;
  private hasCookies = false;
  private hasDirectives = false;
  private variant: string;
  private readonly originalRequest: OriginalRequest;
  private readonly policy: CachePolicy;

  /** `known`: the request whose URL users purge. */
  constructor(
    request: RequestHead,
    known: Pick<RequestHead, 'authority' | 'target'>,
    originalRequest: OriginalRequest,
    policy: CachePolicy,
  ) {
    const { scheme, authority, target, headers } = request;
    this.originalRequest = originalRequest;
    this.policy = policy;
    this.url = hostOf(known.authority, scheme) + keyedTarget(known.target, policy);
    this.variant = `${originalRequest.route}\n${scheme}\n${authority}\n${target === known.target ? '' : keyedTarget(target, policy)}`;
    for (let i = 0; i < headers.length; i++) this.read(headers.names[i] as string, headers.values[i] as string);
    // The client's own credentials may only be disregarded if something has checked them.
    if (policy.shareAuthenticated) this.hasCredentials = false;
    if (policy.shareAuthenticated && originalRequest.isIdentified) this.variant += '\nidentified';
    else this.readOriginalRequest();
    if (this.hasCredentials) this.personal = 'credentials';
    else this.personal = this.hasCookies ? 'cookie' : '';
    this.directives = this.hasDirectives && !policy.ignoreClientCacheControl ? demandsOf(headers) : noDirectives;
  }

  /** Gives a consumer its own responses, even `public` ones: the server knew its name, and may have used it. */
  separateByConsumer(consumer: string): void {
    if (!this.policy.shareAuthenticated) this.variant += `\nconsumer ${consumer}`;
  }

  /** Gives a user its own responses, in spite of `public` and `shareAuthenticated`: claims have shaped the request. */
  separateByClaims(used: readonly Claims[]): void {
    for (const { cacheKey } of used) this.variant += `\nclaims ${cacheKey}`;
  }

  /** A step or template may name the user in any header. The key only gets a digest, because the values may be long or secret. */
  separateByHeaders(names: readonly string[] | undefined, headers: HeaderList): void {
    if (names === undefined || names.length === 0) return;
    const fields = JSON.stringify(names.map((name) => [name, headers.getAll(name)]));
    this.variant += `\nheaders ${hash('sha256', fields, 'base64url')}`;
  }

  /** The key of the response that these request headers select (RFC 9111 4.1). */
  keyIn({ id, vary }: Pick<CacheDirectory, 'id' | 'vary'>, method: string, headers: HeaderList): string {
    let key = `${id}\n${method}\n${this.variant}`;
    for (const name of vary) {
      key += `\n${name}${this.selectorOf(headers, name)}`;
      if (identifies(name)) key += `\n${this.selectorOf(this.originalRequest.headers, name)}`;
    }
    return key;
  }

  private readOriginalRequest(): void {
    const { headers, isIdentified } = this.originalRequest;
    this.hasCredentials ||= isIdentified;
    for (let i = 0; i < headers.length; i++) {
      const name = headers.names[i] as string;
      if (outlines.has(outlineOf(name)) && identifies(name.toLowerCase())) this.read(name, headers.values[i] as string);
    }
  }

  private read(name: string, value: string): void {
    if (!outlines.has(outlineOf(name))) return;
    const lower = name.toLowerCase();
    const role = roles.get(lower);
    if (role === undefined || (this.policy.keyHeaders.includes(lower) && identifies(lower))) return;
    if (role === 'key') this.variant += `\n${lower}=${value}`;
    else if (role === 'credentials') this.hasCredentials = true;
    else if (role === 'cookie') this.hasCookies ||= this.cookiesIn(value).length > 0;
    else if (role === 'directives') this.hasDirectives = true;
    else if (role === 'condition') this.isConditional = true;
    else if (role === 'range') this.hasRange = true;
    else this.hasPrecondition = true;
  }

  private selectorOf(headers: HeaderList, name: string): string {
    const values = headers.getAll(name);
    if (name === 'cookie') return `:${this.cookiesIn(values.join(';')).join(';')}`;
    if (values.length === 0) return '';
    const value = values.join(', ');
    const isNormalized = name === 'accept-encoding' || name === 'accept-language';
    return `:${isNormalized ? value.toLowerCase().replaceAll(' ', '') : value}`;
  }

  private cookiesIn(header: string): string[] {
    const cookies = header.split(';').map((cookie) => cookie.trim());
    return cookies.filter((cookie) => cookie !== '' && !this.policy.ignoresCookie(cookie));
  }
}

export function keyedTarget(target: string, { ignoresParameter }: CachePolicy): string {
  if (ignoresParameter === null) return target;
  const mark = target.indexOf('?');
  if (mark === -1) return target;
  const pairs = target.slice(mark + 1).split('&');
  // Some servers also split at `;`, so an ignored parameter could hide one that matters.
  const kept = pairs.filter((pair) => !pair.split(';').every((part) => ignoresParameter(nameOf(part))));
  return kept.length === 0 ? target.slice(0, mark) : `${target.slice(0, mark)}?${kept.join('&')}`;
}

function hostOf(authority: string, scheme: string): string {
  const defaultPort = scheme === 'https' ? ':443' : ':80';
  return (authority.endsWith(defaultPort) ? authority.slice(0, -defaultPort.length) : authority).toLowerCase();
}

/** The length and the first and last letters of a header name, case-insensitive. */
function outlineOf(name: string): number {
  return (name.length << 10) | ((name.charCodeAt(0) & 0x1f) << 5) | (name.charCodeAt(name.length - 1) & 0x1f);
}

function identifies(name: string): boolean {
  const role = roles.get(name);
  return role === 'credentials' || role === 'cookie';
}

function demandsOf(headers: HeaderList): Directives {
  return directivesOf(headers, headers.has('cache-control') ? 'cache-control' : 'pragma');
}
