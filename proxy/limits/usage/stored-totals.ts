// Keeps what a proxy knows about quotas and budgets beside its units, in `totals-<topic>.json`. After a restart without a
// leader, the proxy goes on with its share, and later reports the use that the leader had not saved.

import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { ledgerSilenceMs, type LedgerTopic } from '#proxy/common/contract/reports/budgets.ts';
import { codeOf, messageOf } from '#proxy/common/primitives/errors.ts';
import { replaceFile } from '#proxy/common/process/atomic-file.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Timer } from '#proxy/common/process/clock.ts';
import { BudgetExchange } from './budget-exchange.ts';
import type { BudgetTable } from './budget-table.ts';
import { storedExchange } from './stored-format.ts';

export interface StoredTotalsDeps {
  readonly log: Log;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  readonly timer: Timer;
}

/** Without a leader, the file has the only other copy of the counts, so it is written more often. */
const saveMs = { withLeader: 5_000, withoutLeader: 1_000 };
/** Large tables are saved less often, so that saving takes a few percent of the main thread at most. */
const msPerRow = 0.2;

export class StoredTotals implements AsyncDisposable {
  readonly topic: LedgerTopic;
  readonly table: BudgetTable;
  readonly exchange: BudgetExchange;
  /** True while the last attempt to write the file has failed. */
  isBehind = false;
  private readonly deps: StoredTotalsDeps;
  /** `` = nothing is stored. */
  private file = '';
  private last = { text: '', at: -Infinity, rows: 0 };
  private writing: Promise<void> | null = null;
  private cancel: () => void = () => undefined;

  constructor(topic: LedgerTopic, table: BudgetTable, deps: StoredTotalsDeps) {
    this.topic = topic;
    this.table = table;
    this.exchange = new BudgetExchange(table);
    this.deps = deps;
  }

  /** Call it before any request is served. A file that cannot be read stays untouched, and nothing is stored then. */
  async open(dir: string): Promise<void> {
    const file = path.join(dir, `totals-${this.topic}.json`);
    try {
      this.exchange.restore(storedExchange.parse(JSON.parse(await readFile(file, 'utf8'))));
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') {
        this.isBehind = true;
        const fields = { file, reason: messageOf(error).slice(0, 200) };
        return this.deps.log.error(
          fields,
          'cannot read the stored totals, so none are stored; delete the file, and restart',
        );
      }
    }
    this.file = file;
    this.schedule();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.cancel();
    await this.writing;
    await this.save();
    this.file = '';
  }

  private schedule(): void {
    this.cancel = this.deps.timer(saveMs.withoutLeader, () => {
      this.schedule();
      const usualMs = this.table.silentMs() > ledgerSilenceMs ? 0 : saveMs.withLeader;
      if (this.deps.now() - this.last.at < Math.max(usualMs, this.last.rows * msPerRow)) return;
      this.writing ??= this.save().finally(() => (this.writing = null));
    });
  }

  /** Never rejects. */
  private async save(): Promise<void> {
    if (this.file === '' || !this.table.isWanted) return;
    try {
      const stored = this.exchange.stored();
      const text = JSON.stringify(stored);
      const isSaved = text === this.last.text && !this.isBehind;
      this.last = { text, at: this.deps.now(), rows: stored.table.rows.length };
      if (!isSaved) await replaceFile(this.file, text);
      this.isBehind = false;
    } catch (error) {
      if (!this.isBehind) this.deps.log.warn({ file: this.file, reason: messageOf(error) }, 'cannot save the totals');
      this.isBehind = true;
    }
  }
}
