// Whether a response may be stored (RFC 9111 3), and in what form. It is stricter than the RFC about private data: cookies
// count as credentials, and a response that sets a cookie is not stored.

import { isEventStream } from '#proxy/protocols/exchange/stream-types.ts';
import type { ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import {
  cdnDirectivesOf,
  type Directives,
  directivesOf,
  etagOf,
  membersOf,
  millisecondsOf,
  noDirectives,
} from './fields.ts';
import { cacheableByDefault, type CacheDirectives, freshnessOf, type Timing } from './freshness.ts';
import { nginxLifetime } from './nginx-lifetime.ts';
import type { CachePolicy } from './policy.ts';
import type { StoredResponse } from './store/records.ts';
import type { CacheRequest } from './request.ts';

/** The `detail` of Cache-Status. */
export type Refusal =
  | 'status'
  | 'no-store'
  | 'private'
  | 'credentials'
  | 'cookie'
  | 'set-cookie'
  | 'vary'
  | 'stream'
  | 'too-large'
  | 'no-lifetime'
  | 'expired';

export interface Admitted {
  readonly vary: readonly string[];
  readonly response: Omit<StoredResponse, 'key' | 'unit' | 'url'>;
}

interface Circumstances {
  readonly personal: CacheRequest['personal'];
  readonly policy: CachePolicy;
  readonly timing: Timing;
}

/** These statuses depend on the headers of one request, such as its range or its credentials. */
const neverStored: ReadonlySet<number> = new Set([101, 206, 304, 401, 407, 412, 416, 428, 429, 431, 511]);
const droppedFields: ReadonlySet<string> = new Set([
  'age',
  'set-cookie',
  'ratelimit',
  'ratelimit-policy',
  'authentication-info',
  'proxy-authenticate',
  'proxy-authentication-info',
  'proxy-authorization',
]);
/** These fields describe the stored bytes, so a 304 does not update them (RFC 9111 3.2). */
const fixedFields: ReadonlySet<string> = new Set([
  'content-length',
  'content-encoding',
  'content-range',
  'content-md5',
  'etag',
]);

/** `length`: the body length, or -1. */
export function admit(head: ResponseHead, length: number, circumstances: Circumstances): Admitted | Refusal {
  const { personal, timing } = circumstances;
  const { status, reason, headers } = head;
  const policy = limitedAsInNginx(headers, circumstances);
  if (typeof policy === 'string') return policy;
  const control = controlOf(headers, policy);
  const refusal = refusalOf(head, control.directives, policy);
  if (refusal !== null) return refusal;
  const isPublic = !policy.ignoreServerCacheControl && [control.directives, directivesOf(headers)].some(isForAll);
  if (personal !== '' && !isPublic) return personal;
  if (length > policy.maxEntryBytes) return 'too-large';
  const vary = membersOf(headers, 'vary').map((name) => name.toLowerCase());
  if (vary.some((name) => !/^[\w.-]+$/.test(name))) return 'vary';
  if (headers.has('content-encoding')) vary.push('accept-encoding');
  const freshness = freshnessOf(head, control, { policy, timing });
  if (freshness === null) return 'no-lifetime';
  const usableUntil = freshness.expiresAt + Math.max(freshness.staleIfError, freshness.staleWhileRevalidate);
  if (usableUntil <= timing.receivedAt && etagOf(headers) === null && !headers.has('last-modified')) return 'expired';
  const kept = filtered(headers, (name) => !droppedFields.has(name) && !policy.isSessionHeader(name));
  if (!kept.has('date')) kept.appendValid('Date', new Date(timing.wallClock).toUTCString());
  const tags = ['cache-tag', 'cache-tags', 'surrogate-key', 'xkey'].flatMap((name) => membersOf(headers, name));
  return {
    vary: [...vary, ...policy.keyHeaders],
    response: {
      ...freshness,
      tags,
      isPublic,
      status,
      reason,
      names: kept.names,
      values: kept.values,
      checked: kept.checked,
    },
  };
}

function limitedAsInNginx(headers: HeaderList, { policy, timing }: Circumstances): CachePolicy | Refusal {
  if (policy.nginxHeaders === undefined) return policy;
  const stated = nginxLifetime(headers, policy.nginxHeaders, timing.wallClock);
  const lifetime = stated ?? policy.expiration;
  if (lifetime <= 0) return stated === null ? 'no-lifetime' : 'no-store';
  return { ...policy, maxExpiration: Math.min(policy.maxExpiration, lifetime) };
}

function controlOf(headers: HeaderList, policy: CachePolicy): CacheDirectives {
  if (policy.ignoreServerCacheControl) return { directives: noDirectives, areExclusive: true };
  const targeted = cdnDirectivesOf(headers);
  if (targeted !== null) return { directives: targeted, areExclusive: true };
  // A mistake in the syntax must not hide that the response is private.
  const invalid = directivesOf(headers, 'cdn-cache-control');
  return { directives: forbidsSharing(invalid) ? invalid : directivesOf(headers), areExclusive: false };
}

function forbidsSharing(directives: Directives): boolean {
  return directives.has('private') || directives.has('no-store');
}

function isForAll(directives: Directives): boolean {
  const isMarked = directives.has('public') || (millisecondsOf(directives.get('s-maxage')) ?? 0) > 0;
  return isMarked && !forbidsSharing(directives);
}

function refusalOf({ status, headers }: ResponseHead, directives: Directives, policy: CachePolicy): Refusal | null {
  if (neverStored.has(status) || policy.codes?.has(status) === false) return 'status';
  if (directives.has('must-understand') && !cacheableByDefault.has(status)) return 'status';
  if (directives.has('no-store') || directivesOf(headers, 'surrogate-control').has('no-store')) return 'no-store';
  // `no-cache="X-Token"` names fields that no other client may get.
  if (directives.has('private') || (directives.get('no-cache') ?? '') !== '') return 'private';
  if (headers.getAll('set-cookie').some((cookie) => !policy.ignoresCookie(cookie))) return 'set-cookie';
  return isEventStream(headers) ? 'stream' : null;
}

/** The stored head with the fields of a 304 (RFC 9111 4.3.4). */
export function updated({ status, reason, names, values }: StoredResponse, notModified: HeaderList): ResponseHead {
  const news = filtered(notModified, (name) => !fixedFields.has(name));
  const stored = new HeaderList(names, values);
  // Servers that compress often omit a part of Vary in a 304, but the stored body still depends on it.
  const vary = new Set([...membersOf(stored, 'vary'), ...membersOf(news, 'vary')]);
  if (news.has('vary')) news.set('Vary', [...vary].join(', '));
  const kept = filtered(stored, (name) => name !== 'date' && !news.has(name));
  return { status, reason, headers: new HeaderList([...kept.names, ...news.names], [...kept.values, ...news.values]) };
}

/** Browsers request media with `Range: bytes=0-`. Such a 206 is stored as a 200 (RFC 9110 15.3.7.3). */
export function completed(head: ResponseHead, length: number): ResponseHead {
  if (head.status !== 206 || head.headers.get('content-range') !== `bytes 0-${length - 1}/${length}`) return head;
  return { status: 200, reason: '', headers: filtered(head.headers, (name) => name !== 'content-range') };
}

function filtered({ names, values, checked }: HeaderList, keeps: (lowerName: string) => boolean): HeaderList {
  const kept = new HeaderList();
  for (const [i, name] of names.entries()) {
    if (!keeps(name.toLowerCase())) continue;
    if (i < checked) kept.appendValid(name, values[i] as string);
    else kept.append(name, values[i] as string);
  }
  return kept;
}
