// Remembers DNS answers for the gateway's own calls, by the rules that resolver.ts has for pools: an answer is used for
// ten seconds, outlasts failures of DNS, and is dropped once its name has not existed for 30 s. These names are not
// known in advance, so they are only refreshed when a call needs them, or when a connection to their server fails.

import { subscribe } from 'node:diagnostics_channel';
import type { LookupFunction, Socket } from 'node:net';
import { resultWithin } from '../clock.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';
import { goneAfterMs, isNameGone, LookupError, recheckPauseMs, refreshMs } from '../../primitives/net/resolver.ts';
import { AddressHistory } from './address-history.ts';
import { type Resolved, resolveName } from './lookup.ts';
import { ForbiddenAddress } from '../../primitives/net/outbound-errors.ts';

/** Functions choose their own names. The least recently used name is dropped. */
export const maxCachedNames = 1000;
/** An answer counts as old after this time, because its name may have moved to other addresses since. */
export const oldAnswerMs = 30_000;
/** How long a call waits for DNS if it only has an old answer, or if it can do without any answer. */
export const longWaitMs = 2000;
/** How long a call waits for DNS if it has a recent answer, or if DNS was silent the last time. */
const shortWaitMs = 250;

interface Entry {
  resolved: Resolved | null;
  error: unknown;
  askedAt: number;
  /** When the query was sent whose answer is `resolved`. */
  resolvedAt: number;
  /** The last query has failed after `longWaitMs` or more. */
  isDnsSilent: boolean;
  /** The last connection to the server has failed. */
  isUnreachable: boolean;
  /** Since when the name counts as deleted. Null unless the last answer said so. */
  goneSince: number | null;
  asking: Promise<void> | null;
  readonly history: AddressHistory;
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

  /**
   * A name without an answer is asked for each time, because its Service may just have been created. A call that has an
   * earlier answer spends at most half of its `timeoutMs` on DNS.
   */
  async resolve(name: string, timeoutMs = Infinity): Promise<Resolved> {
    const entry = this.entryOf(name);
    const isOld = performance.now() - entry.resolvedAt > oldAnswerMs;
    const waitMs = Math.min(isOld && !entry.isDnsSilent ? longWaitMs : shortWaitMs, timeoutMs / 2);
    await (entry.resolved === null ? this.ask(name, entry) : this.refresh(name, entry, waitMs));
    if (entry.resolved === null) throw entry.error;
    return entry.resolved;
  }

  /** For a name that DNS may never answer, as is usual for outside names behind an HTTP proxy. */
  async tryResolve(name: string): Promise<Resolved | null> {
    const entry = this.entryOf(name);
    await this.refresh(name, entry, entry.resolved === null && entry.error === null ? longWaitMs : shortWaitMs);
    return entry.resolved;
  }

  /**
   * Records the outcome of a connection attempt. After a failure, the server may have moved, so calls refresh its name
   * up to once a second until a connection succeeds.
   */
  noteConnection(name: string, hasFailed: boolean): void {
    const entry = this.entries.get(name);
    if (entry === undefined) return;
    entry.isUnreachable = hasFailed;
    if (hasFailed) void this.refresh(name, entry, 0);
  }

  /** Whether the name had this address, and no longer has it. Refreshes the name in the background. */
  hasLeft(name: string, address: string): boolean {
    const entry = this.entries.get(name);
    if (entry === undefined) return false;
    void this.refresh(name, entry, 0);
    return entry.history.hasLeft(address);
  }

  /** Like hasLeft(), but false while the name may only be rotating its answers, or has no address to move to. */
  hasMoved(name: string, address: string): boolean {
    const entry = this.entries.get(name);
    if (!this.hasLeft(name, address) || !entry?.resolved) return false;
    const { history, resolvedAt, askedAt } = entry;
    // Two or three random answers are often the same, so DNS is asked more often until the name has settled.
    const isSettling = askedAt === resolvedAt && !history.rotates(resolvedAt);
    if (isSettling && performance.now() - askedAt >= recheckPauseMs) void this.ask(name, entry);
    return history.hasMovedFrom(address, resolvedAt);
  }

  private entryOf(name: string): Entry {
    const { entries } = this;
    const entry = entries.get(name) ?? {
      resolved: null,
      error: null,
      askedAt: -Infinity,
      resolvedAt: -Infinity,
      isDnsSilent: false,
      isUnreachable: false,
      goneSince: null,
      asking: null,
      history: new AddressHistory(),
    };
    entries.delete(name);
    entries.set(name, entry);
    evictOldest(entries, maxCachedNames);
    this.onSize?.(entries.size);
    return entry;
  }

  /** `waitMs` counts from the start of the query, so that calls do not wait for a query that has hung for long. */
  private async refresh(name: string, entry: Entry, waitMs: number): Promise<void> {
    const isDue = performance.now() - entry.askedAt >= (entry.isUnreachable ? recheckPauseMs : refreshMs);
    const asking = isDue ? this.ask(name, entry) : entry.asking;
    const leftMs = entry.askedAt + waitMs - performance.now();
    if (asking !== null && leftMs > 0) await resultWithin(leftMs, asking);
  }

  private ask(name: string, entry: Entry): Promise<void> {
    return (entry.asking ??= this.update(name, entry).finally(() => (entry.asking = null)));
  }

  private async update(name: string, entry: Entry): Promise<void> {
    const now = performance.now();
    // A name that is rarely called may have been deleted long ago, so a denial counts from when this query was due.
    const dueAt = Math.min(now, entry.askedAt + refreshMs);
    entry.askedAt = now;
    const previous = entry.resolved?.addresses.map(({ address }) => address);
    try {
      entry.resolved = await this.lookUp(name, previous);
      entry.resolvedAt = now;
      entry.goneSince = null;
      entry.isDnsSilent = false;
    } catch (error) {
      entry.isDnsSilent = !isNameGone(error) && performance.now() - now >= longWaitMs;
      entry.error = error;
      entry.goneSince = isNameGone(error) ? (entry.goneSince ?? dueAt) : null;
      if (now - (entry.goneSince ?? now) >= goneAfterMs) entry.resolved = null;
    }
    entry.history.noteAnswer(previous ?? [], entry.resolved?.addresses.map(({ address }) => address) ?? [], now);
  }
}

/** Shared by all calls of a thread. */
export const nameCache = new NameCache();

let watchesSockets = false;

/**
 * Tells the cache which connections fail. A `lookup` function is not given its socket, and libraries hide their
 * sockets, so this function subscribes to Node's diagnostics channel for all new sockets.
 */
function watchSockets(): void {
  if (!watchesSockets)
    subscribe('net.client.socket', (message) => (message as { socket: Socket }).socket.once('lookup', watchConnection));
  watchesSockets = true;
}

/** A socket that closes before it has connected was refused, or has timed out. */
// oxlint-disable-next-line max-params -- these are the arguments of Node's event
function watchConnection(this: Socket, error: Error | null, _address: string, _family: number, name: string): void {
  if (error !== null) return;
  const onFailure = (): void => nameCache.noteConnection(name, true);
  this.once('close', onFailure).once('connect', () => {
    this.off('close', onFailure);
    nameCache.noteConnection(name, false);
  });
}

/** The `lookup` option of `net.connect`. `allows` is the connect policy, and `timeoutMs` the time that the call has. */
export function socketLookup(allows = (_address: string, _name: string) => true, timeoutMs?: number): LookupFunction {
  watchSockets();
  return (name, { family: wanted, all }, done) => {
    nameCache
      .resolve(name, timeoutMs)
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
