// The main thread's part of fleet-wide limits: reports the demand and use of this proxy, and writes what all others have
// reported into the table of budgets.
//
// A result holds sums. Each report carries a receipt, from which a proxy sees which of its reports is in the sums, so that it
// can subtract exactly that one. Idle clients are not reported, so traffic depends on the active ones only.

import { type BudgetUse, keyPrefix, maxSharedBudgets } from '#proxy/common/contract/reports/budget-use.ts';
import { fastIntervalMs } from '#proxy/common/contract/reports/fleet-topics.ts';
import { type Budget, settleMs, singleRequest, startPeriod } from './allowance.ts';
import { type BudgetTable, isRoute, maxBudgets } from './budget-table.ts';

export type BudgetUses = Readonly<Record<string, BudgetUse>>;

/** Older reports are useless for computing a share. */
const keptReports = 12;
/** Weight of the newest interval in the demand: `changed` if the load has changed, `steady` if it only fluctuates. */
const weight = { changed: 0.7, steady: 0.2 };
/** Requests per second below which a client counts as idle. */
const idleDemand = 0.05;
/** A client is only reported after it has used this fraction of an equal share. */
const reportFrom = 0.25;
const reconnectMs = 15_000;
/** Maximum clients in the reports of all proxies together, so that the operator's work does not grow with the fleet. */
const clientsPerRound = 3 * maxSharedBudgets;
const unused: BudgetUse = [0, 0, 0, 0];

export class BudgetExchange {
  private readonly table: BudgetTable;
  private readonly receipt: string;
  private readonly sent = new Map<number, BudgetUses>();
  private sequence = 0;
  private truncated = false;
  private hasHeard = false;
  private incompleteSince: number | null = null;
  private reportedAt: number | null = null;
  /** Requests per second of the budgets in the last report. */
  private demands = new Map<number, number>();
  /** Budgets that had demand anywhere in the last result. */
  private active = new Set<number>();
  /** Budgets of long periods whose use has not been in a result yet, oldest first. They wait for room in a report. */
  private readonly backlog = new Set<number>();

  /** `name` must be unique in the fleet and differ after a restart. */
  constructor(table: BudgetTable, name: string) {
    this.table = table;
    this.receipt = keyPrefix.receipt + name;
  }

  report(now: number): BudgetUses {
    const { table } = this;
    const seconds = Math.min(settleMs, Math.max(fastIntervalMs, now - (this.reportedAt ?? now))) / 1000;
    this.reportedAt = now;
    const uses: [id: number, use: BudgetUse][] = [];
    for (const id of this.candidates(now)) {
      const budget = table.open(id, now);
      if (budget === null) continue;
      const demand = smoothed(this.demands.get(id) ?? 0, budget.asked, seconds);
      if (this.matters(id, budget, demand)) {
        uses.push([id, this.useOf(budget, demand, now)]);
        if (budget.asked > 0 && budget.period > settleMs && this.backlog.size < maxBudgets) this.backlog.add(id);
      } else this.backlog.delete(id);
      budget.asked = 0;
      table.close();
    }
    const routes = uses.filter(([id]) => isRoute(id)).length;
    const busiest = uses
      .toSorted(([a, [demandA]], [b, [demandB]]) => Number(isRoute(b)) - Number(isRoute(a)) || demandB - demandA)
      .slice(0, Math.min(maxSharedBudgets - 1, routes + Math.ceil(clientsPerRound / table.proxies)));
    this.truncated = busiest.length < uses.length;
    this.demands = new Map(busiest.map(([id, [demand]]) => [id, demand]));
    const report = Object.fromEntries(busiest.map(([id, use]) => [keyOf(id), use]));
    report[this.receipt] = [1, ++this.sequence, 0, 0];
    this.sent.set(this.sequence, report);
    this.sent.delete(this.sequence - keptReports);
    return report;
  }

  hear(result: BudgetUses, now: number): void {
    const entries = Object.entries(result);
    const receipts = entries.filter(([key]) => key.startsWith(keyPrefix.receipt));
    // A proxy that has moved to another operator is counted twice for a moment.
    if (receipts.some(([, [count]]) => count > 1)) return;
    const receipt = result[this.receipt];
    // A proxy that has just started is not in the sums yet.
    const proxies = receipts.length + (receipt === undefined ? 1 : 0);
    const own = receipt === undefined ? (this.hasHeard ? undefined : {}) : this.sent.get(receipt[1]);
    if (own === undefined || this.awaitsOthers(proxies, now)) return;
    this.hasHeard ||= receipt !== undefined;
    const before = this.active;
    this.active = new Set();
    for (const [key, all] of entries) {
      const id = Number.parseInt(key.slice(1), 36);
      if (key !== keyOf(id) || !Number.isSafeInteger(id)) continue;
      if (all[0] > 0) this.active.add(id);
      before.delete(id);
      if (key in own) this.backlog.delete(id);
      this.update(id, now, (budget) => subtract(budget, all, own[key] ?? unused));
    }
    for (const id of before) this.update(id, now, (budget) => subtract(budget, unused, unused));
    this.table.proxies = proxies;
    this.table.heard(now, this.truncated || entries.length >= maxSharedBudgets);
  }

  /** After an outage of the operator, proxies reconnect one by one. The missing ones still use their last share. */
  private awaitsOthers(proxies: number, now: number): boolean {
    const { table } = this;
    const incomplete = this.hasHeard && table.isStale(now) && proxies < table.proxies;
    this.incompleteSince = incomplete ? (this.incompleteSince ?? now) : null;
    return this.incompleteSince !== null && now - this.incompleteSince < reconnectMs;
  }

  private candidates(now: number): Set<number> {
    const ids = new Set([...this.table.takeAsked(), ...this.demands.keys(), ...this.active]);
    if (this.table.proxies === 1 || this.table.isStale(now)) return ids;
    let room = maxSharedBudgets;
    for (const id of this.backlog) {
      if (room-- === 0) break;
      ids.add(id);
    }
    return ids;
  }

  private matters(id: number, { limit, period, used }: Budget, demand: number): boolean {
    if (demand < idleDemand) return used > 0 && (this.active.has(id) || this.backlog.has(id));
    if (isRoute(id) || this.active.has(id)) return true;
    return Math.max(used, (demand * Math.min(period, settleMs)) / 1000) >= (reportFrom * limit) / this.table.proxies;
  }

  private useOf({ end, used }: Budget, demand: number, now: number): BudgetUse {
    // Requests expected until the other proxies have received this report. A single request reserves nothing.
    const expected = Math.floor((demand * Math.min(settleMs, end - this.table.timeAt(now))) / 1000 - singleRequest);
    const reserved = Math.max(0, Math.min(expected, this.table.allowance(now) - used));
    return [demand < idleDemand ? 0 : Math.round(demand * 100) / 100, end, used, reserved];
  }

  private update(id: number, now: number, change: (budget: Budget) => void): void {
    const budget = this.table.open(id, now);
    if (budget === null) return;
    change(budget);
    this.table.close();
  }
}

function smoothed(demand: number, asked: number, seconds: number): number {
  const expected = demand * seconds;
  // Independent arrivals deviate by the square root of their number.
  const isSteady = asked > 0 && expected >= 2 && Math.abs(asked - expected) < 3 * Math.sqrt(expected);
  return demand + (isSteady ? weight.steady : weight.changed) * (asked / seconds - demand);
}

function keyOf(id: number): string {
  return (isRoute(id) ? keyPrefix.route : keyPrefix.client) + id.toString(36);
}

function subtract(budget: Budget, all: BudgetUse, own: BudgetUse): void {
  const [demand, end] = all;
  budget.demand = own[0];
  budget.demandElsewhere = Math.max(0, demand - own[0]);
  if (budget.period === 0 && end > budget.end) startPeriod(budget, end);
  const [, , used, reserved] = end === budget.end ? all : unused;
  const [, , ownUsed, ownReserved] = end === budget.end && own[1] === end ? own : unused;
  // What a proxy has used stays used when it leaves.
  budget.usedElsewhere = Math.max(budget.usedElsewhere, used - ownUsed);
  budget.claimedElsewhere = budget.usedElsewhere + Math.max(0, reserved - ownReserved);
  if (ownUsed + ownReserved > 0) budget.claimed = ownUsed + ownReserved;
}
