// Keeps the addresses of a set of host names, so that no request waits for DNS. A proxy resolves its static servers
// with it, and the operator the instances of registries. A name is looked up on first use, then every ten seconds, and
// when its server cannot be reached. The last result stays valid while DNS fails, but not if DNS keeps saying that the
// name does not exist. Only changes are reported. Unanswered lookups cannot block the others: new names go first, and a
// lookup stops counting towards `concurrency` after `slowMs`.

import { codeOf } from '../errors.ts';

export type Addresses = Readonly<Record<string, readonly string[]>>;

export interface ResolverOptions {
  /** All addresses of a name, in the system's order of preference; rejects when it does not resolve. */
  readonly lookup: (name: string, previous: readonly string[]) => Promise<readonly string[]>;
  readonly timer: (ms: number, fn: () => void) => () => void;
  /** Called with the names whose addresses changed, including after the first lookup. */
  readonly changed: (names: Addresses) => void;
  /** Called once when a name fails to resolve, and with null when it resolves again. */
  readonly failing?: (name: string, reason: string | null) => void;
  readonly intervalMs?: number;
  /** Lookups that may run at once, not counting slow ones. */
  readonly concurrency?: number;
}

export interface Resolver {
  /** Exactly these names are in use from now on. Resolves when each has been looked up at least once. */
  use(names: Iterable<string>): Promise<Addresses>;
  /** Asks DNS again, at once or after `recheckPauseMs`, because the server with this name may have moved. */
  recheck(name: string): void;
  /** The known addresses of the names in use; an empty list = does not resolve. */
  current(): Addresses;
  /** The names in use that do not exist, or that have no address for another reason. */
  unresolved(): Iterable<UnresolvedName>;
  dispose(): void;
}

export interface UnresolvedName {
  readonly name: string;
  readonly isGone: boolean;
  readonly hasAddresses: boolean;
}

/** Has the message and the fields of an error of `dns.lookup`. */
export class LookupError extends Error {
  readonly hostname: string;
  readonly code: string;
  /** Every search candidate got NXDOMAIN or "no data". `ENOTFOUND` alone can also mean that the machine is offline. */
  readonly isGone: boolean;

  constructor(hostname: string, code: string, isGone: boolean) {
    super(`getaddrinfo ${code} ${hostname}`);
    this.hostname = hostname;
    this.code = code;
    this.isGone = isGone;
  }
}

export function isNameGone(error: unknown): boolean {
  return error instanceof LookupError && error.isGone;
}

export const refreshMs = 10_000;
/** A restarting DNS server may deny a name briefly. Later, the old addresses may belong to somebody else. */
export const goneAfterMs = 30_000;
/** The least time between two queries for a name whose server cannot be reached. */
export const recheckPauseMs = 1000;
const slowMs = 250;

export function createResolver(options: ResolverOptions): Resolver {
  return new NameResolver(options);
}

class NameResolver implements Resolver {
  private readonly options: ResolverOptions;
  private readonly interval: number;
  private readonly concurrency: number;
  /** The addresses of each name in use. Null = not looked up yet. */
  private readonly names = new Map<string, readonly string[] | null>();
  private readonly newNames = new Set<string>();
  private readonly queue = new Set<string>();
  private readonly recheckQueue = new Set<string>();
  /** The names that are in their pause after a recheck. The value is true if another recheck must follow the pause. */
  private readonly paused = new Map<string, boolean>();
  private readonly pending = new Set<string>();
  /** Names in use whose last lookup failed, each with the number of rounds in a row in which it did not exist. */
  private readonly failed = new Map<string, number>();
  /** The pending names that count towards `concurrency`. */
  private readonly running = new Set<string>();
  private waiting: (() => void)[] = [];
  private cancelTimer: (() => void) | null = null;
  private disposed = false;

  constructor(options: ResolverOptions) {
    this.options = options;
    this.interval = options.intervalMs ?? refreshMs;
    this.concurrency = options.concurrency ?? 32;
  }

  async use(names: Iterable<string>): Promise<Addresses> {
    const wanted = new Set(names);
    for (const name of this.names.keys()) {
      if (wanted.has(name)) continue;
      this.names.delete(name);
      this.queue.delete(name);
      this.newNames.delete(name);
      this.recheckQueue.delete(name);
      this.failed.delete(name);
    }
    for (const name of wanted) {
      if (this.names.has(name)) continue;
      this.names.set(name, null);
      this.newNames.add(name);
    }
    this.pump();
    this.arm();
    while (!this.disposed && [...wanted].some((name) => this.names.get(name) === null)) {
      await new Promise<void>((resolve) => this.waiting.push(resolve));
    }
    return this.current();
  }

  recheck(name: string): void {
    if (this.disposed || !this.names.has(name)) return;
    const isPaused = this.paused.has(name);
    this.paused.set(name, isPaused);
    if (isPaused) return;
    this.options.timer(recheckPauseMs, () => {
      const isDue = this.paused.get(name);
      this.paused.delete(name);
      if (isDue === true) this.recheck(name);
    });
    this.recheckQueue.add(name);
    this.pump();
  }

  current(): Addresses {
    return Object.fromEntries([...this.names].map(([name, addresses]) => [name, addresses ?? []]));
  }

  *unresolved(): Generator<UnresolvedName> {
    for (const [name, denials] of this.failed) {
      const hasAddresses = (this.names.get(name)?.length ?? 0) > 0;
      if (denials > 0 || !hasAddresses) yield { name, isGone: denials > 0, hasAddresses };
    }
  }

  dispose(): void {
    this.disposed = true;
    this.cancelTimer?.();
    this.cancelTimer = null;
    this.queue.clear();
    this.newNames.clear();
    this.recheckQueue.clear();
    this.wake();
  }

  private arm(): void {
    if (this.cancelTimer !== null || this.disposed || this.names.size === 0) return;
    this.cancelTimer = this.options.timer(this.interval, () => {
      this.cancelTimer = null;
      // A name that is still queued from the previous round is not queued twice.
      for (const name of this.names.keys()) this.queue.add(name);
      this.pump();
      this.arm();
    });
  }

  private pump(): void {
    for (const queue of [this.newNames, this.recheckQueue, this.queue]) {
      for (const name of queue) {
        if (this.running.size >= this.concurrency) return;
        queue.delete(name);
        if (!this.pending.has(name)) void this.lookUp(name, queue === this.recheckQueue);
      }
    }
  }

  private async lookUp(name: string, isRecheck: boolean): Promise<void> {
    this.pending.add(name);
    this.running.add(name);
    const cancelTimer = this.options.timer(slowMs, () => {
      this.running.delete(name);
      this.pump();
    });
    let found: readonly string[] = [];
    let reason = 'no address';
    let isGone = false;
    try {
      found = await this.options.lookup(name, this.names.get(name) ?? []);
    } catch (error) {
      // A failed lookup is not an internal error. The last good addresses stay in use.
      reason = codeOf(error) || String(error);
      isGone = isNameGone(error);
    }
    cancelTimer();
    this.pending.delete(name);
    this.running.delete(name);
    if (this.disposed) return;
    const known = this.names.get(name);
    // Failed rechecks are ignored, because the number of denials measures the time for which a name has not existed.
    if (known !== undefined && (found.length > 0 || !isRecheck || known === null)) {
      this.noteOutcome(name, found.length > 0 ? null : reason, isGone);
      this.learn(name, known, found);
    }
    this.pump();
    this.wake();
  }

  private noteOutcome(name: string, reason: string | null, isGone: boolean): void {
    if (this.failed.has(name) !== (reason !== null)) this.options.failing?.(name, reason);
    if (reason === null) this.failed.delete(name);
    else this.failed.set(name, isGone ? (this.failed.get(name) ?? 0) + 1 : 0);
  }

  private learn(name: string, known: readonly string[] | null, found: readonly string[]): void {
    const goneMs = ((this.failed.get(name) ?? 0) - 1) * this.interval;
    const addresses = found.length > 0 || goneMs >= goneAfterMs ? found : (known ?? []);
    if (known !== null && sameSet(known, addresses)) return;
    this.names.set(name, addresses);
    this.options.changed({ [name]: addresses });
  }

  private wake(): void {
    const woken = this.waiting;
    this.waiting = [];
    for (const wake of woken) wake();
  }
}

/** DNS servers rotate their answers, so a different order is not a change. */
export function sameSet(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((address) => b.includes(address));
}
