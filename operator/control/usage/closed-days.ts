// Protects the ledger's totals from a clock that is wrong for a moment. Such a clock ends a day or a month, which clears
// its totals. The totals that a budget had before its day ended are therefore kept for an hour, in memory. When the
// clock is set again, the budget continues from the kept totals whose day fits the new time best.

import type { BudgetUse } from '#proxy/common/contract/reports/budgets.ts';

interface Totals {
  readonly use: BudgetUse;
  /** The total of the month before the one that `use` counts. */
  readonly previous: number;
}

interface ClosedDay extends Totals {
  /** Monotonic milliseconds. */
  readonly closedAt: number;
  /** The use since the day was closed, which is added if the day is reopened. */
  usedSince: number;
}

export const closedDayMs = 3_600_000;
/** The most closed days of one budget. A clock that keeps jumping must not fill the memory. */
const maxDays = 8;

const dayOf = (time: number): number => Math.floor(time / 86_400_000);

export class ClosedDays {
  private readonly byBudget = new Map<string, ClosedDay[]>();
  private readonly now: () => number;

  /** `now` is the monotonic clock. */
  constructor(now: () => number) {
    this.now = now;
  }

  /** Keeps a budget's totals if the wall-clock `time` is on another day. Call it before `amount` is added to them. */
  record(id: string, { use, previous }: Totals, time: number, amount: number): void {
    if (dayOf(use[0]) !== dayOf(time)) {
      const days = this.byBudget.getOrInsertComputed(id, () => []);
      if (days.length < maxDays) days.push({ use, previous, closedAt: this.now(), usedSince: 0 });
    }
    for (const day of this.byBudget.get(id) ?? []) day.usedSince += amount;
  }

  /** The latest closed day that is not after `time`. Undefined if there is none, or if the `current` totals are later. */
  toReopen(id: string, current: Totals, time: number): Readonly<ClosedDay> | undefined {
    const rank = ({ use }: Totals): number => (dayOf(use[0]) > dayOf(time) ? -1 : use[0]);
    const best = this.byBudget.get(id)?.reduce((a, b) => (rank(b) > rank(a) ? b : a));
    return best !== undefined && rank(best) > rank(current) ? best : undefined;
  }

  forgetOld(): void {
    const oldest = this.now() - closedDayMs;
    for (const [id, days] of this.byBudget) {
      while ((days[0]?.closedAt ?? Infinity) < oldest) days.shift();
      if (days.length === 0) this.byBudget.delete(id);
    }
  }
}
