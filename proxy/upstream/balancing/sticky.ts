// Sticky sessions. The cookie holds all the state, so every thread and proxy finds the same server, even after a
// restart.
//
// A cookie that names servers holds digests of their addresses, joined by dots, newest first. It keeps the digests of
// other pools, because pools behind one host share the cookie and would otherwise end each other's sessions.

import type { StickyContent } from '#proxy/common/contract/units/balancing.ts';
import { cookieOf } from '#proxy/protocols/exchange/cookies.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { type NamedTarget, rendezvousOf } from './hashing.ts';
import { digestsById, serverDigest, targetsByDigest } from './target-lists.ts';
import type { UpstreamRequest } from '../upstream.ts';

/** This many pools behind one host can share the cookie, if they agree on `rebalance`. Older sessions are dropped. */
const serversPerCookie = 8;
/** Random keys to try when a session moves to a given server. If none fits, the next response tries again. */
const keyAttempts = 64;
const digestForm = /^[0-9a-f]{16}$/;
/** Other values are never sent back to the client. */
const keyForm = /^[\w.|-]{1,128}$/;
/** The values that the gateway generates: digests, or a random key. */
const ownForm = /^(?:[0-9a-f]{16}(?:\.[0-9a-f]{16})*|[0-9a-f]{9,13})(?:;|$)/;

interface Servers<T> {
  readonly all: readonly T[];
  /** Neither unhealthy nor ejected. */
  readonly usable: readonly T[];
}

/** Maps the values of a cookie to servers. */
interface Assignment<T> {
  find(value: string, request: UpstreamRequest, passed?: ReadonlySet<T>): T | null;
  next(value: string, request: UpstreamRequest, target: T): string;
}

export class StickySessions<T extends NamedTarget> {
  private readonly spec: StickyContent;
  private readonly assignment: Assignment<T>;
  /** The attributes for cookies set during `second`. */
  private attributes = '';
  private second = -1;

  constructor(spec: StickyContent, servers: Servers<T>, random: () => number) {
    this.spec = spec;
    this.assignment = spec.holds === 'server' ? byName(spec, servers) : byKey(spec, servers, random);
  }

  /** Null if the policy of the pool should decide. */
  find(request: UpstreamRequest, passed?: ReadonlySet<T>): T | null {
    return this.assignment.find(cookieOf(request.headers, this.spec.cookie), request, passed);
  }

  /** Adds the cookie to a response from `target`, if necessary. */
  mark(request: UpstreamRequest, target: T, response: HeaderList): void {
    const { holds, cookie, startsWith, refresh, secure = request.scheme === 'https' } = this.spec;
    if (holds === 'application') return;
    const value = cookieOf(request.headers, cookie);
    const starts = startsWith !== '' && setsCookie(response, startsWith);
    if (startsWith !== '' && !starts && (value === '' || cookieOf(request.headers, startsWith) === '')) return;
    const next = this.assignment.next(value, request, target);
    if (next === value && !(startsWith === '' ? refresh : starts)) return;
    response.append('Set-Cookie', `${cookie}=${next}${this.currentAttributes()}${secure ? '; Secure' : ''}`);
  }

  private currentAttributes(): string {
    const { lifetime, attributes } = this.spec;
    if (lifetime === 0) return attributes;
    const second = Math.floor(Date.now() / 1000);
    if (second !== this.second) {
      const maxAge = Math.ceil(lifetime / 1000);
      this.second = second;
      this.attributes = `; Max-Age=${maxAge}; Expires=${new Date((second + maxAge) * 1000).toUTCString()}${attributes}`;
    }
    return this.attributes;
  }
}

/** The name is not enough, because users sometimes give this cookie the name of their application's login cookie. */
export function isOwnCookie(spec: StickyContent | undefined, pair: string): boolean {
  if (spec === undefined || spec.holds === 'application') return false;
  return pair.startsWith(`${spec.cookie}=`) && ownForm.test(pair.slice(spec.cookie.length + 1));
}

function byName<T extends NamedTarget>({ changeOnFailure }: StickyContent, { all, usable }: Servers<T>): Assignment<T> {
  const digests = digestsById(all);
  const own = targetsByDigest(all);
  const targets = targetsByDigest(usable);
  const ownIn = (value: string): string | undefined =>
    own.has(value) ? value : value.split('.', serversPerCookie).find((digest) => own.has(digest));
  const substitutes = rendezvousOf(usable);
  return {
    find(value, _, passed) {
      const digest = ownIn(value);
      if (digest === undefined) return null;
      const target = targets.get(digest);
      if (target !== undefined && passed?.has(target) !== true) return target;
      // The cookie will not change, so only a hash keeps the session on one substitute.
      return changeOnFailure ? null : substitutes.find(digest, passed);
    },
    next(value, _, { id }) {
      const answered = digests.get(id) ?? serverDigest(id);
      if (value === answered) return value;
      const named = value.split('.', serversPerCookie).filter((digest) => digestForm.test(digest));
      const current = ownIn(value);
      if (current === answered || (current !== undefined && !changeOnFailure)) return named.join('.');
      return [answered, ...named.filter((digest) => !own.has(digest))].slice(0, serversPerCookie).join('.');
    },
  };
}

/** Keys of new sessions, between request and response. */
const newKeys = new WeakMap<UpstreamRequest, string>();

function byKey<T extends NamedTarget>(spec: StickyContent, servers: Servers<T>, random: () => number): Assignment<T> {
  const usable = rendezvousOf(servers.usable);
  const all = rendezvousOf(servers.all);
  const randomKey = (): string => Math.floor(random() * 2 ** 52).toString(16);
  const keyOf = (value: string, request: UpstreamRequest): string => {
    if (spec.holds === 'application' || keyForm.test(value)) return value;
    const key = newKeys.get(request) ?? randomKey();
    newKeys.set(request, key);
    return key;
  };
  return {
    find(value, request, passed) {
      const key = keyOf(value, request);
      return key === '' ? null : usable.find(key, passed);
    },
    next(value, request, { id }) {
      const key = keyOf(value, request);
      if (key === value && !spec.changeOnFailure) return key;
      for (let left = keyAttempts, other = key; left > 0; left--, other = randomKey()) {
        if (all.find(other)?.id === id) return other;
      }
      return key;
    },
  };
}

function setsCookie(response: HeaderList, name: string): boolean {
  return response.getAll('set-cookie').some((line) => line.split('=', 1)[0]?.trim() === name);
}
