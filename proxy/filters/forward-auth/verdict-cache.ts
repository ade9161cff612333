// Verdicts of one filter instance. Any change of its pipeline starts with an empty cache. All instances in a thread share one
// memory limit, but never an entry.

import { hash, randomUUID } from 'node:crypto';
import type { ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { nginxLifetime } from '#proxy/toolkit/cache/nginx-lifetime.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { isCredentialName } from '#proxy/common/primitives/text/credential-names.ts';
import { RecentTexts } from '#proxy/common/primitives/text/recent-texts.ts';
import { isAmbiguous } from '#proxy/common/primitives/paths/path-readings.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import type { UpstreamRequest } from '#proxy/upstream/upstream.ts';
import type { Getter } from '#proxy/toolkit/variables/built-in.ts';
import { compileText } from '#proxy/toolkit/variables/text.ts';
import type { Variables } from '#proxy/toolkit/variables/variables.ts';
import { type Expiry, expiryIn, hasExpired } from '#proxy/common/process/expiry.ts';
import { usedClaimsSlot } from '#proxy/pipeline/claims.ts';
import type { ForwardAuthSpec } from './schema.ts';
import { verdictBytes, verdictCacheKey } from './verdict-memory.ts';

interface Entry {
  readonly head: ResponseHead;
  readonly until: Expiry;
  /** Digest of the request headers that `Vary` names. */
  readonly variant: string;
}

const admissions = new RecentTexts<Entry>(verdictBytes.admissions);
const refusals = new RecentTexts<Entry>(verdictBytes.refusals);

export class VerdictCache {
  private readonly salt = randomUUID();
  private readonly session: Getter;
  private readonly namesCookie: boolean;
  private readonly durations: ReadonlyMap<string, number>;
  private readonly clock: Pick<FilterScope, 'now'>;

  constructor(
    { key, durations }: NonNullable<ForwardAuthSpec['cache']>,
    scope: Pick<FilterScope, 'now' | 'sharedByAll'>,
  ) {
    this.session = compileText(key);
    this.namesCookie = /\$\{?cookie_/i.test(key);
    this.durations = new Map(Object.entries(durations).map(([status, time]) => [status, durationMs(time)]));
    this.clock = scope;
    // The counter is never written. Its existence makes the proxy's memory estimate include the verdict caches.
    scope.sharedByAll(verdictCacheKey, 1);
  }

  /** Null if the key is empty: all clients that lack its header or cookie would share one verdict. */
  keyOf(variables: Variables, { method, target, headers }: UpstreamRequest): string | null {
    const session = this.session(variables);
    if (session === '') return null;
    // `$uri` in the key is only one interpretation of an ambiguous path.
    const path = rawPathOf(variables.request.target);
    const spelling = isAmbiguous(path) ? path : '';
    const user = [...this.credentialsIn(headers), ...variables.ctx.get(usedClaimsSlot).map(({ cacheKey }) => cacheKey)];
    return digest([this.salt, session, variables.authority, spelling, method, target, user]);
  }

  /**
   * The credentials that become part of a cache key. If the configured key names a cookie, the Cookie header is left
   * out: that cookie already identifies the session, and other cookies change all the time.
   */
  private credentialsIn({ names, values }: HeaderList): string[] {
    const found = names.flatMap((name, at) => {
      const lower = name.toLowerCase();
      const isCredential =
        lower === 'cookie' ? !this.namesCookie : isCredentialName(name) || lower.startsWith('ssl-client-');
      return isCredential ? [`${lower}: ${values[at]}`] : [];
    });
    return found.toSorted();
  }

  get(key: string, request: UpstreamRequest): ResponseHead | null {
    return this.usable(refusals.get(key), request) ?? this.usable(admissions.get(key), request);
  }

  set(key: string, request: UpstreamRequest, { status, headers }: ResponseHead): void {
    const configured = this.durations.get(String(status)) ?? this.durations.get('any') ?? 0;
    const lifetime = Math.min(configured, allowedLifetime(headers));
    if (!(lifetime > 0)) return;
    // The parser's strings may be slices that keep a whole read buffer alive.
    const [names, values] = structuredClone([headers.names, headers.values] as const);
    const head = { status, reason: '', headers: new HeaderList(names, values) };
    const size = [...names, ...values].reduce((sum, text) => sum + text.length + 32, 0);
    const entry = { head, until: expiryIn(lifetime, this.clock.now()), variant: variantOf(head, request) };
    (status < 300 ? admissions : refusals).set(key, entry, size);
  }

  private usable(entry: Entry | undefined, request: UpstreamRequest): ResponseHead | null {
    if (entry === undefined || hasExpired(entry.until, this.clock.now())) return null;
    return entry.variant === variantOf(entry.head, request) ? entry.head : null;
  }
}

/** In milliseconds. */
function allowedLifetime(headers: HeaderList): number {
  if (headers.has('set-cookie') || headers.getAll('vary').some((names) => names.includes('*'))) return 0;
  return (
    nginxLifetime(headers, ['Cache-Control', 'Expires', 'X-Accel-Expires'], Date.now()) ?? Number.POSITIVE_INFINITY
  );
}

function variantOf({ headers }: ResponseHead, request: UpstreamRequest): string {
  if (!headers.has('vary')) return '';
  const names = headers.getAll('vary').join(',').toLowerCase().split(',');
  return digest(names.map((name) => request.headers.getAll(name.trim())));
}

function digest(parts: readonly unknown[]): string {
  return hash('sha256', JSON.stringify(parts), 'base64');
}
