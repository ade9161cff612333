// Remembers DNS answers for the gateway's own calls, by the rules that resolver.ts has for pools: an answer is used for
// ten seconds, outlasts failures of DNS, and is dropped once its name has not existed for 30 s. These names are not
// known in advance, so they are only refreshed when a call needs them.

import type { LookupFunction } from 'node:net';
import { resultWithin } from '../clock.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';
import { goneAfterMs, isNameGone, LookupError, refreshMs } from '../../primitives/net/resolver.ts';
import { type Resolved, resolveName } from './lookup.ts';
import { ForbiddenAddress } from '../../primitives/net/outbound-errors.ts';

/** Functions choose their own names. The least recently used name is dropped. */
export const maxCachedNames = 1000;
/** How long a call waits for DNS if it has an older answer. */
const staleWaitMs = 250;
/** How long a call waits for DNS if it can do without an answer. */
const optionalWaitMs = 2000;

interface Entry {
  resolved: Resolved | null;
  error: unknown;
  askedAt: number;
  /** Since when the name counts as deleted. Null unless the last answer was NXDOMAIN. */
  goneSince: number | null;
  asking: Promise<void> | null;
}

export class NameCache {
  private readonly entries = new Map<string, Entry>();
  private readonly lookUp: typeof resolveName;
  private onSize: ((names: number) => void) | null = null;

  constructor(lookUp = resolveName) {
    this.lookUp = lookUp;
  }

  /** Reports the number of names now, and after each call. */
  watchSize(onSize: (names: number) => void): void {
    this.onSize = onSize;
    onSize(this.entries.size);
  }

  /** A name without an answer is asked for each time, because its Service may just have been created. */
  async resolve(name: string): Promise<Resolved> {
    const entry = this.entryOf(name);
    await (entry.resolved === null ? this.ask(name, entry) : this.refresh(name, entry));
    if (entry.resolved === null) throw entry.error;
    return entry.resolved;
  }

  /** For a name that DNS may never answer, as is usual for outside names behind an HTTP proxy. */
  async tryResolve(name: string): Promise<Resolved | null> {
    const entry = this.entryOf(name);
    await this.refresh(name, entry);
    return entry.resolved;
  }

  private entryOf(name: string): Entry {
    const { entries } = this;
    const entry = entries.get(name) ?? {
      resolved: null,
      error: null,
      askedAt: -Infinity,
      goneSince: null,
      asking: null,
    };
    entries.delete(name);
    entries.set(name, entry);
    evictOldest(entries, maxCachedNames);
    this.onSize?.(entries.size);
    return entry;
  }

  private async refresh(name: string, entry: Entry): Promise<void> {
    const asking = performance.now() - entry.askedAt < refreshMs ? entry.asking : this.ask(name, entry);
    const isNew = entry.resolved === null && entry.error === null;
    const waitMs = entry.askedAt + (isNew ? optionalWaitMs : staleWaitMs) - performance.now();
    if (asking !== null && waitMs > 0) await resultWithin(waitMs, asking);
  }

  private ask(name: string, entry: Entry): Promise<void> {
    return (entry.asking ??= this.update(name, entry).finally(() => (entry.asking = null)));
  }

  private async update(name: string, entry: Entry): Promise<void> {
    const now = performance.now();
    // A name that is rarely called may have been deleted long ago, so NXDOMAIN counts from when this query was due.
    const dueAt = Math.min(now, entry.askedAt + refreshMs);
    entry.askedAt = now;
    const previous = entry.resolved?.addresses.map(({ address }) => address);
    try {
      entry.resolved = await this.lookUp(name, previous);
      entry.goneSince = null;
    } catch (error) {
      entry.error = error;
      entry.goneSince = isNameGone(error) ? (entry.goneSince ?? dueAt) : null;
      if (now - (entry.goneSince ?? now) >= goneAfterMs) entry.resolved = null;
    }
  }
}

/** Shared by all calls of a thread. */
export const nameCache = new NameCache();

/** The `lookup` option of `net.connect`. `allows` is the connect policy. */
export function socketLookup(allows = (_address: string, _name: string) => true): LookupFunction {
  return (name, { family: wanted, all }, done) => {
    nameCache
      .resolve(name)
      .then(({ addresses }) => {
        const found = addresses.filter(({ family }) => (wanted !== 4 && wanted !== 6) || family === wanted);
        if (found.length === 0) throw new LookupError(name, 'ENOTFOUND', false);
        const allowed = found.filter(({ address }) => allows(address, name));
        if (allowed.length === 0) throw new ForbiddenAddress(name);
        return allowed;
      })
      .then(
        (found) => (all === true ? done(null, found) : done(null, found[0]?.address ?? '', found[0]?.family)),
        (error: NodeJS.ErrnoException) => done(error, '', 0),
      );
  };
}
