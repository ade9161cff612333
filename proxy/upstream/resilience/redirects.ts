// Follows redirects for a pool with `maxRedirection`. Only redirects to the pool's own servers are followed, so a
// server cannot make the gateway connect to another address. All other redirects, and the redirect that exceeds the
// limit, go to the client.

import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import type { UpstreamEvent } from '#proxy/common/contract/reports/upstream-events.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { forbidStoring } from '#proxy/protocols/exchange/no-store.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { CallbackRelay } from '../callback-relay.ts';
import { discardAnswer } from '../discard.ts';
import { canResend } from './retry.ts';
import type { UpstreamCall, UpstreamCallbacks, UpstreamRequest } from '../upstream.ts';

const redirectCodes: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
/** Removed when a request becomes a GET (RFC 9110 15.4). */
const contentFields = /^(?:content-|transfer-encoding$|trailer$|expect$|digest$)/;

interface Sender {
  sendWithRetries(request: UpstreamRequest, callbacks: UpstreamCallbacks): UpstreamCall;
  count(event: UpstreamEvent): void;
}

export class Redirects {
  readonly limit: number;
  readonly sender: Sender;
  private readonly origins: ReadonlySet<string | undefined>;
  /** The path in the server URLs. Null if they differ, because a location is then valid for only one of the servers. */
  private readonly prefix: string | null;

  constructor({ servers, redirects = 0 }: UpstreamContent, sender: Sender) {
    this.limit = redirects;
    this.sender = sender;
    this.origins = new Set(
      servers.map(({ scheme, host, port }) => URL.parse(`${scheme}://${joinHostPort(host, port)}`)?.origin),
    );
    const prefix = servers[0]?.path ?? '';
    this.prefix = servers.every(({ path }) => path === prefix) ? prefix : null;
  }

  send(request: UpstreamRequest, callbacks: UpstreamCallbacks): UpstreamCall {
    return new RedirectedCall(this, request, callbacks).begin();
  }

  /** The request that follows this response, or null if the response is for the client. */
  next(request: UpstreamRequest, { status, headers }: ResponseHead): UpstreamRequest | null {
    // The client would never get the cookie, so a login would be lost.
    if (!redirectCodes.has(status) || headers.has('set-cookie') || request.tunnel !== null) return null;
    const location = headers.get('location');
    const target = location === undefined ? null : this.targetOf(request, location);
    if (target === null) return null;
    const { method, authority, scheme, version, deadline, body } = request;
    const next = {
      method,
      target,
      authority,
      scheme,
      version,
      deadline,
      body,
      headers: request.headers.clone(),
      tunnel: null,
    };
    const becomesGet = status === 303 ? method !== 'HEAD' : status < 303 && method === 'POST';
    if (!becomesGet) return canResend(body) ? next : null;
    for (const name of request.headers.names.map((each) => each.toLowerCase())) {
      if (contentFields.test(name)) next.headers.delete(name);
    }
    return { ...next, method: 'GET', body: null };
  }

  private targetOf({ scheme, authority, target }: UpstreamRequest, location: string): string | null {
    const { prefix } = this;
    const base = prefix === null ? null : URL.parse(`${scheme}://${authority || 'unknown.invalid'}${prefix}${target}`);
    if (prefix === null || base === null) return null;
    // Field values have one character per byte, which the URL parser would encode as UTF-8 a second time.
    const ascii = location.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
    const url = URL.parse(ascii, base.href);
    if (url === null || (url.origin !== base.origin && !this.origins.has(url.origin))) return null;
    return url.pathname.startsWith(`${prefix}/`) ? url.pathname.slice(prefix.length) + url.search : null;
  }
}

class RedirectedCall extends CallbackRelay implements UpstreamCall {
  private readonly redirects: Redirects;
  private request: UpstreamRequest;
  private followed = 0;
  /** A redirect was followed that may differ for the next client. */
  private temporary = false;

  constructor(redirects: Redirects, request: UpstreamRequest, callbacks: UpstreamCallbacks) {
    super(callbacks);
    this.redirects = redirects;
    this.request = request;
  }

  begin(): this {
    this.call = this.redirects.sender.sendWithRetries(this.request, this);
    return this;
  }

  cancel(cause: ProxyError): void {
    this.call?.cancel(cause);
  }

  head(head: ResponseHead, body: Body | null): void {
    const { call, redirects, request } = this;
    const next = this.followed < redirects.limit ? redirects.next(request, head) : null;
    if (next === null || call === null) {
      // Caches would store the response under the first URL, such as `/me` for `/users/7`.
      if (this.temporary) forbidStoring(head.headers);
      if (this.followed > 0) this.resolveLocation(head);
      this.callbacks.head(head, body);
      return;
    }
    const { status, headers } = head;
    this.followed++;
    redirects.sender.count('redirect_followed');
    this.temporary ||=
      (status !== 301 && status !== 308) ||
      ['cache-control', 'cdn-cache-control', 'vary'].some((name) => headers.has(name));
    this.repeated({ endpoint: call.endpoint, status, error: null, wait: 0 });
    discardAnswer(call, request, body);
    this.request = next;
    this.begin();
  }

  error(cause: ProxyError): void {
    this.callbacks.error(cause);
  }

  /** The client would resolve a relative path against the first URL. */
  private resolveLocation({ headers }: ResponseHead): void {
    const location = headers.get('location');
    if (location === undefined || location.startsWith('/') || URL.canParse(location)) return;
    const url = URL.parse(location, `http://unknown.invalid${this.request.target}`);
    if (url !== null) headers.set('Location', url.pathname.replace(/^\/+/, '/') + url.search + url.hash);
  }
}
