// Reports this proxy's use of quotas and budgets to the leader in numbered batches, and writes the leader's totals into the
// budget table. It runs in the main thread. The messages are in proxy/common/contract/reports/budgets.ts.

import { randomBytes } from 'node:crypto';
import type { LedgerReport, LedgerResult } from '#proxy/common/contract/reports/budgets.ts';
import type { BudgetTable } from './budget-table.ts';
import type { StoredExchange, StoredTable } from './stored-format.ts';

/** The number of budgets that fit into a report. */
const maxEntries = 500;
/** Batches are kept until the leader has stored them. This many cover at least a minute. */
const maxBatches = 300;

export class BudgetExchange {
  private readonly table: BudgetTable;
  private sender = randomBytes(9).toString('base64url');
  /** Batches that the leader has not stored yet, and the last one that it has. */
  private batches: LedgerReport['batches'] = [];
  private lastResult = { term: '', round: 0, counted: 0 };
  private saved = 0;
  /**
   * After a restart: the use that was in no batch when the proxy last stored its state. The previous process may still have
   * reported that use, which the leader's first result reveals. Null once that result has arrived.
   */
  private maybeSent: StoredTable['rows'] | null = null;
  private hasRestoredTotals = false;
  /** The page of totals that the table needs next. Undefined if it has all. */
  private page: number | undefined = 0;

  constructor(table: BudgetTable) {
    this.table = table;
  }

  stored(): StoredExchange {
    // A leader that has forgotten this sender would count a saved batch again, so only its number is stored.
    const batches = this.batches.map((batch) => (batch.number > this.saved ? batch : { ...batch, entries: {} }));
    return { version: 1, sender: this.sender, batches, table: this.table.stored() };
  }

  /** The proxy goes on under its old name and numbers, so that the leader recognises the batches that it has counted. */
  restore({ sender, batches, table }: StoredExchange): void {
    this.sender = sender;
    this.batches = batches;
    this.maybeSent = table.rows.filter(([, , unsent]) => unsent[1] > 0);
    this.hasRestoredTotals = true;
    this.table.restore(table);
  }

  /** The report has no batches if the leader has counted everything. */
  report(): LedgerReport {
    const { term, round, counted } = this.lastResult;
    const last = this.batches.at(-1) ?? { number: 0, entries: {} };
    // While the leader is away, use adds up in the table.
    if (last.number === counted && this.maybeSent === null) {
      const entries = this.table.takeUnsent(maxEntries);
      const hadReserved = Object.values(last.entries).some(([, reserved]) => reserved > 0);
      if (hadReserved || Object.keys(entries).length > 0) this.batches.push({ number: counted + 1, entries });
    }
    let room = maxEntries + 1;
    const batches = this.batches.filter(
      ({ number, entries }) => number > counted && (room -= Object.keys(entries).length + 1) >= 0,
    );
    return { sender: this.sender, term, round, batches, ...(this.page !== undefined && { page: this.page }) };
  }

  onResult(result: LedgerResult): void {
    const { term, round, since, senders, pages, page } = result;
    const own = senders[this.sender];
    const known = term === this.lastResult.term ? this.lastResult.round : 0;
    // After a missed round, the leader repeats the changes. If it sends its totals in pages, the proxy fetches all again.
    if (own === undefined || round <= known || (since > known && pages === undefined)) return;
    if (known === 0) this.table.forgetListed();
    if (known === 0 || since > known) this.page = 0;
    const { counted, saved } = own;
    this.lastResult = { term, round, counted };
    this.saved = saved;
    if (this.maybeSent !== null && counted > (this.batches.at(-1)?.number ?? 0)) {
      this.table.dropUnsent(this.maybeSent);
      this.batches.push({ number: counted, entries: {} });
    }
    this.maybeSent = null;
    this.batches = this.batches.filter(({ number }) => number >= saved).slice(-maxBatches);
    const uncounted = this.batches.filter(({ number }) => number > counted).map(({ entries }) => entries);
    this.table.setTotals(result, this.batches.find(({ number }) => number === counted)?.entries ?? {}, uncounted);
    if (pages === undefined) this.page = undefined;
    else if (page !== undefined && page === this.page) this.page = page + 1 < pages ? page + 1 : undefined;
    if (this.page !== undefined) return;
    this.table.setComplete(result);
    if (this.hasRestoredTotals) this.table.dropRestored();
    this.hasRestoredTotals = false;
  }
}
