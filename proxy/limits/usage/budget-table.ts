// What a proxy knows about quotas and budgets, in memory that its threads share. Data threads reserve and settle without
// waiting for the network. The main thread exchanges the rows with the leader (budget-exchange.ts).
//
//   lock  |  head  |  rows, a hash table with linear probing  |  a mark for each row

import {
  type BudgetEntries,
  type BudgetLimits,
  type BudgetUse,
  type LedgerResult,
  ledgers,
  ledgerSilenceMs,
  type LedgerTopic,
  noUse,
  type Period,
  periods,
  reservationGraceMs,
  useAt,
} from '#proxy/common/contract/reports/budgets.ts';
import type { Counters } from '#proxy/common/process/counter-lease.ts';
import { lock, unlock } from '#proxy/common/process/thread-lock.ts';
import type { StoredTable } from './stored-format.ts';

const head = {
  isWanted: 0,
  receivedAt: 1,
  clockOffset: 2,
  proxies: 3,
  isFull: 4,
  crashes: 5,
  term: 6,
  needsTotals: 7,
  size: 8,
} as const;
/**
 * Offsets in a row, which starts with two cells for the budget's ID. `used` and `unsent` each have four cells: a time, and
 * the amounts of its minute, day and month. `unsent` is the part of `used` that was not reported to the leader yet.
 * `listedIn` equals the head's `term` if the leader has this budget, or `listedOnDisk` if it had it before a restart.
 * Otherwise it is `expendable` if the row enforces no limit, so that a row with a limit may take its place in a full table.
 */
const cell = { listedIn: 2, reserved: 3, reservedElsewhere: 4, used: 5, unsent: 9, size: 13 } as const;
const listedOnDisk = -1;
const expendable = -2;
/** Whether a row has something to report. Those close to a limit go first, since a report may not have room for all. */
const mark = { none: 0, changed: 1, urgent: 2 } as const;
/** A row is urgent if this many times its unsent use would exhaust a limit. */
const urgencyFactor = 64;
const maxProbes = 256;
/** The most that one request is charged, so that a provider's absurd count cannot make a report too large. */
const maxCharge = 1e9;
const lockWord = 0;

/** The two halves of a budget's ID, as numbers. */
export type BudgetKey = readonly [number, number];

export function budgetKey(id: string): BudgetKey {
  return [Number.parseInt(id.slice(0, 12), 16), Number.parseInt(id.slice(12), 16)];
}

/** Replaces a reservation by what was used. Only the first call counts. */
export type Settle = (used: number) => void;

/** `resetMs` is null if the limit is not reached, but the rest is reserved. */
export type BudgetRefusal = 'unknown' | 'full' | { readonly period: Period; readonly resetMs: number | null };

export class BudgetTable {
  /** After a reservation: the period with the least left, and how much that is. Null without limits. */
  tightest: Period | null = null;
  left = Infinity;
  private readonly words: Int32Array;
  private readonly cells: Float64Array;
  private readonly marks: Uint8Array;
  private readonly now: () => number;
  /** By mark: the index at which the next report continues. */
  private readonly cursors = { [mark.changed]: 0, [mark.urgent]: 0 };

  /** `now`: monotonic milliseconds, the same in all threads. */
  constructor(topic: LedgerTopic, shared: (key: string, words: number) => Counters, now: () => number) {
    const { rows } = ledgers[topic];
    const cells = head.size + rows * cell.size;
    this.words = shared(`budgets ${topic}`, 2 + 2 * cells + rows / 4).words;
    this.cells = new Float64Array(this.words.buffer, (this.words.byteOffset + 8) & ~7, cells);
    this.marks = new Uint8Array(this.words.buffer, this.cells.byteOffset + this.cells.byteLength, rows);
    this.now = now;
  }

  /** Whether a filter with quotas or budgets has been built, so that the table is in use. */
  get isWanted(): boolean {
    return this.at(head.isWanted) === 1;
  }

  /** Whether a filter enforces limits. A proxy that only counts can serve without the leader's totals. */
  get needsTotals(): boolean {
    return this.at(head.needsTotals) === 1;
  }

  want(needsTotals = true): void {
    if (needsTotals) this.cells[head.needsTotals] = 1;
    this.cells[head.clockOffset] ||= Date.now() - this.now();
    this.cells[head.term] ||= 1;
    this.cells[head.isWanted] = 1;
  }

  /** Time since the leader's last totals. Infinite until all of them have arrived once. */
  silentMs(now = this.now()): number {
    return this.at(head.proxies) === 0 ? Infinity : now - this.at(head.receivedAt);
  }

  /** Whether all totals have arrived once, or were restored from disk. */
  get hasTotals(): boolean {
    return this.at(head.proxies) > 0;
  }

  /** Unix milliseconds, by the leader's clock. */
  time(now = this.now()): number {
    return Math.round(now + this.at(head.clockOffset));
  }

  /** The share of the rows that cannot be reused. */
  get fill(): number {
    if (!this.isWanted) return 0;
    let used = 0;
    for (let index = 0; index < this.marks.length; index++)
      if (this.marks[index] !== mark.none || this.isListed(rowAt(index))) used++;
    return used / this.marks.length;
  }

  /** For a proxy that no leader will answer, as in `easegress test`. */
  countAlone(): void {
    this.cells[head.proxies] = 1;
  }

  /** Admits a request while anything is left, because coding agents allow more output than a minute's budget has. */
  reserve(key: BudgetKey, limits: BudgetLimits, amount: number, now = this.now()): Settle | BudgetRefusal {
    if (!this.hasTotals && (limits.day ?? limits.month) !== undefined) return 'unknown';
    const hasLimit = (limits.month ?? limits.day ?? limits.minute) !== undefined;
    lock(this.words, lockWord);
    const row = this.find(key, hasLimit);
    const refusal = row === -1 ? 'full' : this.refusalOf(row, limits, now);
    if (refusal === null) {
      if (!this.isListed(row)) this.cells[row + cell.listedIn] = hasLimit ? 0 : expendable;
      this.left -= amount;
      this.add(row + cell.reserved, amount);
      const isUrgent = this.left < urgencyFactor * (amount + this.at(row + cell.unsent + 1));
      this.marks[indexOf(row)] = isUrgent ? mark.urgent : mark.changed;
    }
    const crashes = this.at(head.crashes);
    unlock(this.words, lockWord);
    if (refusal !== null) return refusal;
    let isOpen = true;
    return (used) => {
      if (isOpen) this.settle(key, crashes === this.at(head.crashes) ? amount : 0, Math.min(used, maxCharge));
      isOpen = false;
    };
  }

  /** Adds use for which nothing was reserved. */
  count(key: BudgetKey, used: number): void {
    const settle = used > 0 ? this.reserve(key, {}, 0) : null;
    if (typeof settle === 'function') settle(used);
  }

  /** A crashed thread never settles. Rows do not record who has reserved, so all reservations end. */
  dropReservations(): void {
    if (!this.isWanted) return;
    lock(this.words, lockWord);
    this.add(head.crashes, 1);
    for (let index = 0; index < this.marks.length; index++)
      if (this.marks[index] !== mark.none) this.cells[rowAt(index) + cell.reserved] = 0;
    unlock(this.words, lockWord);
  }

  /** Takes the unreported use of up to `max` budgets. The next call continues with the budgets that follow. */
  takeUnsent(max: number): BudgetEntries {
    const entries: BudgetEntries = {};
    // Urgent budgets get at most 80% of a report. Otherwise many of them could keep all other budgets from being
    // reported.
    const urgent = this.nextMarked(mark.urgent, Math.floor(0.8 * max));
    for (const index of new Set([...urgent, ...this.nextMarked(mark.changed, max - urgent.length)])) {
      const row = rowAt(index);
      lock(this.words, lockWord);
      const reserved = this.at(row + cell.reserved);
      entries[this.budgetIdIn(row)] = [this.useIn(row + cell.unsent), reserved];
      this.cells.set(noUse, row + cell.unsent);
      if (reserved === 0) this.marks[index] = mark.none;
      unlock(this.words, lockWord);
    }
    return entries;
  }

  /**
   * Must be called before a new leader sends its totals. Rows of budgets that the new leader does not list may then be
   * reused.
   */
  forgetListed(): void {
    this.cells[head.isFull] = 0;
    this.add(head.term, 1);
  }

  /** `counted` is our last batch that the totals include, and `uncounted` are the batches after it. */
  setTotals({ totals, time }: LedgerResult, counted: BudgetEntries, uncounted: readonly BudgetEntries[]): void {
    this.cells[head.clockOffset] = time - this.now();
    for (const [budget, [total, reserved]] of Object.entries(totals)) {
      const key = budgetKey(budget);
      const sent = uncounted.map((batch) => batch[budget]?.[0] ?? noUse);
      lock(this.words, lockWord);
      const row = this.find(key, true);
      if (row !== -1) {
        const known = useAt(this.time(), this.useIn(row + cell.used));
        const used = useAt(known[0], total, this.useIn(row + cell.unsent), ...sent);
        // A new leader may not have the reports of all proxies yet.
        if (this.at(row + cell.listedIn) !== listedOnDisk)
          for (const { index } of periods) used[index] = Math.max(used[index], known[index]);
        this.cells.set(used, row + cell.used);
        this.cells[row + cell.reservedElsewhere] = Math.max(0, reserved - (counted[budget]?.[1] ?? 0));
        this.cells[row + cell.listedIn] = this.at(head.term);
      }
      unlock(this.words, lockWord);
    }
    this.cells[head.receivedAt] = this.now();
  }

  /** Call it once the table has received all of the leader's totals. */
  setComplete({ isFull, senders }: LedgerResult): void {
    this.cells[head.isFull] = Number(isFull);
    this.cells[head.proxies] = Object.keys(senders).length;
  }

  stored(): StoredTable {
    const rows: StoredTable['rows'] = [];
    for (const row of this.rowsInUse()) {
      lock(this.words, lockWord);
      rows.push([this.budgetIdIn(row), this.useIn(row + cell.used), this.useIn(row + cell.unsent), this.isListed(row)]);
      unlock(this.words, lockWord);
    }
    const clockSkew = Math.round((this.time() - Date.now()) / 1000);
    return { proxies: this.at(head.proxies), isFull: this.at(head.isFull) === 1, clockSkew, rows };
  }

  /** Call it before any thread uses the table. The leader counts as silent, so the proxy only uses its share. */
  restore({ proxies, isFull, clockSkew, rows }: StoredTable): void {
    this.cells[head.clockOffset] = Date.now() + 1000 * clockSkew - this.now();
    this.cells[head.receivedAt] = -Infinity;
    this.cells[head.term] = 1;
    this.cells[head.proxies] = proxies;
    this.cells[head.isFull] = Number(isFull);
    for (const [id, used, unsent, isListed] of rows) {
      const row = this.find(budgetKey(id));
      if (row === -1) continue;
      this.cells.set(used, row + cell.used);
      this.cells.set(unsent, row + cell.unsent);
      if (isListed) this.cells[row + cell.listedIn] = listedOnDisk;
      if (unsent[1] > 0) this.marks[indexOf(row)] = mark.changed;
    }
  }

  /** Subtracts use that was restored from disk as unreported, after the leader has shown that it counted that use. */
  dropUnsent(rows: StoredTable['rows']): void {
    for (const [id, , restored] of rows) {
      lock(this.words, lockWord);
      const row = this.find(budgetKey(id));
      const unsent = row === -1 ? noUse : this.useIn(row + cell.unsent);
      const counted = useAt(unsent[0], restored);
      for (const { index } of row === -1 ? [] : periods)
        this.cells[row + cell.unsent + index] = Math.max(0, unsent[index] - counted[index]);
      unlock(this.words, lockWord);
    }
  }

  /** Discards the totals from disk that the leader no longer has. Call it once all of the leader's totals have arrived. */
  dropRestored(): void {
    for (const row of this.rowsInUse()) {
      lock(this.words, lockWord);
      if (this.at(row + cell.listedIn) === listedOnDisk) {
        this.cells.set(this.useIn(row + cell.unsent), row + cell.used);
        this.cells[row + cell.listedIn] = 0;
      }
      unlock(this.words, lockWord);
    }
  }

  private *rowsInUse(): Generator<number> {
    for (let index = 0; index < this.marks.length; index++) if (this.at(rowAt(index)) !== 0) yield rowAt(index);
  }

  private refusalOf(row: number, limits: BudgetLimits, now: number): BudgetRefusal | null {
    const isListed = this.isListed(row);
    if (this.at(head.isFull) === 1 && !isListed) return 'full';
    const time = this.time(now);
    const silentMs = this.silentMs(now);
    this.advance(row, time);
    // While the leader is silent, each of the other proxies is assumed to use as much as this one.
    const others = silentMs > ledgerSilenceMs ? Math.max(0, this.at(head.proxies) - 1) : 0;
    const elsewhere = isListed && silentMs < reservationGraceMs ? this.at(row + cell.reservedElsewhere) : 0;
    const own = this.at(row + cell.reserved);
    let tightest: Period | null = null;
    this.left = Infinity;
    for (const period of periods) {
      const unused = (limits[period.name] ?? Infinity) - this.at(row + cell.used + period.index);
      if (unused <= 0) return { period, resetMs: period.endOf(time) - time };
      const left = unused - own - elsewhere - others * (own + this.at(row + cell.unsent + period.index));
      if (left >= this.left) continue;
      this.left = left;
      tightest = period;
    }
    this.tightest = tightest;
    return tightest !== null && this.left <= 0 ? { period: tightest, resetMs: null } : null;
  }

  private settle(key: BudgetKey, reserved: number, used: number): void {
    lock(this.words, lockWord);
    const row = this.find(key);
    if (row !== -1) {
      this.add(row + cell.reserved, -Math.min(reserved, this.at(row + cell.reserved)));
      this.advance(row, this.time());
      for (let index = 1; index <= periods.length; index++) {
        this.add(row + cell.used + index, used);
        this.add(row + cell.unsent + index, used);
      }
      this.marks[indexOf(row)] ||= mark.changed;
    }
    unlock(this.words, lockWord);
  }

  /** Clears the periods that have ended. All periods end on a full minute. */
  private advance(row: number, time: number): void {
    const minute = Math.floor(time / 60_000) * 60_000;
    for (let at = row + cell.used; at <= row + cell.unsent; at += noUse.length) {
      if (this.at(at) === 0) this.cells[at] = time;
      else if (this.at(at) < minute) this.cells.set(useAt(time, this.useIn(at)), at);
    }
  }

  /** Creates the row if necessary. With `mayEvict`, it may replace an expendable row. -1 if the table has no room. */
  private find(key: BudgetKey, mayEvict = false): number {
    let free = -1;
    let evictable = -1;
    for (let probe = 0; probe < maxProbes; probe++) {
      const index = (key[0] + probe) & (this.marks.length - 1);
      const row = rowAt(index);
      if (this.at(row) === key[0] && this.at(row + 1) === key[1]) return row;
      // Reuse the least recently used row, because the usage in a recent one may still be on its way to the leader.
      const isOlder = free === -1 || this.at(row + cell.used) < this.at(free + cell.used);
      if (isOlder && !this.isListed(row) && this.marks[index] === mark.none) free = row;
      if (mayEvict && this.at(row + cell.listedIn) === expendable) evictable = row;
      // Rows are reused but never emptied, so the key cannot be behind an empty one.
      if (this.at(row) === 0) break;
    }
    if (free === -1) free = evictable;
    if (free !== -1) this.cells.fill(0, free, free + cell.size).set(key, free);
    return free;
  }

  private nextMarked(wanted: typeof mark.changed | typeof mark.urgent, max: number): number[] {
    const { marks, cursors } = this;
    const found = new Set<number>();
    while (found.size < max) {
      let index = marks.indexOf(wanted, cursors[wanted]);
      if (index === -1) index = marks.indexOf(wanted);
      if (index === -1 || found.has(index)) break;
      found.add(index);
      cursors[wanted] = index + 1;
    }
    return [...found];
  }

  private isListed(row: number): boolean {
    const listedIn = this.at(row + cell.listedIn);
    return listedIn === this.at(head.term) || listedIn === listedOnDisk;
  }

  private budgetIdIn(row: number): string {
    return [row, row + 1].map((half) => this.at(half).toString(16).padStart(12, '0')).join('');
  }

  private useIn(at: number): BudgetUse {
    return [this.at(at), this.at(at + 1), this.at(at + 2), this.at(at + 3)];
  }

  private add(index: number, amount: number): void {
    this.cells[index] = this.at(index) + amount;
  }

  private at(index: number): number {
    return this.cells[index] ?? 0;
  }
}

function rowAt(index: number): number {
  return head.size + index * cell.size;
}

function indexOf(row: number): number {
  return (row - head.size) / cell.size;
}
