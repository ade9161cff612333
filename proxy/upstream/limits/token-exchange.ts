// A proxy's half of the topic `tokens` (proxy/common/contract/reports/token-use.ts). It runs in the main thread.

import { randomBytes } from 'node:crypto';
import type { TokenReport, TokenResult } from '#proxy/common/contract/reports/token-use.ts';
import type { TokenTable } from './token-table.ts';

/** This many fit into a report. */
const maxEntries = 500;
/** At least a minute's worth, for a leader that cannot save. */
const maxBatches = 300;

export class TokenExchange {
  private readonly table: TokenTable;
  private readonly sender = randomBytes(9).toString('base64url');
  /** Those that are not saved yet, and the one before them. */
  private batches: TokenReport['batches'] = [];
  private heard = { term: '', round: 0, counted: 0 };

  constructor(table: TokenTable) {
    this.table = table;
  }

  /** It has no batches if the leader has counted everything. */
  report(): TokenReport {
    const { term, round, counted } = this.heard;
    const last = this.batches.at(-1) ?? { number: 0, entries: {} };
    // While the leader is away, use adds up in the table.
    if (last.number === counted) {
      const entries = this.table.takeUnsent(maxEntries);
      const hadReserved = Object.values(last.entries).some(([, reserved]) => reserved > 0);
      if (hadReserved || Object.keys(entries).length > 0) this.batches.push({ number: counted + 1, entries });
    }
    let room = maxEntries + 1;
    const batches = this.batches.filter(
      ({ number, entries }) => number > counted && (room -= Object.keys(entries).length + 1) >= 0,
    );
    return { sender: this.sender, term, round, batches };
  }

  hear(result: TokenResult): void {
    const { term, round, since, senders } = result;
    const own = senders[this.sender];
    const known = term === this.heard.term ? this.heard.round : 0;
    if (own === undefined || since > known || round <= known) return;
    const { counted, saved } = own;
    this.heard = { term, round, counted };
    this.batches = this.batches.filter(({ number }) => number >= saved).slice(-maxBatches);
    const uncounted = this.batches.filter(({ number }) => number > counted).map(({ entries }) => entries);
    this.table.hear(result, this.batches.find(({ number }) => number === counted)?.entries ?? {}, uncounted);
  }
}
