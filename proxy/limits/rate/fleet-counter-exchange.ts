// The main thread's part of fleet-wide limits: reports the demand and use of this proxy, and writes what all others have
// reported into the table of counters.
//
// A result holds sums. Each report carries a receipt, from which a proxy sees which of its reports is in the sums, so that it
// can subtract exactly that one. Idle clients are not reported, so traffic depends on the active ones only.

import { type RateUse, keyPrefix, maxReportedCounters } from '#proxy/common/contract/reports/rate-use.ts';
import { fastIntervalMs } from '#proxy/common/contract/reports/fleet-topics.ts';
import { type FleetCounter, settleMs, singleRequest, startPeriod } from './allowance.ts';
import { type FleetCounterTable, isRoute, maxFleetCounters } from './fleet-counter-table.ts';

export type RateUses = Readonly<Record<string, RateUse>>;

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
const clientsPerRound = 3 * maxReportedCounters;
const unused: RateUse = [0, 0, 0, 0];

export class FleetCounterExchange {
  private readonly table: FleetCounterTable;
  private readonly receipt: string;
  private readonly sent = new Map<number, RateUses>();
  private sequence = 0;
  private truncated = false;
  private hasResult = false;
  private incompleteSince: number | null = null;
  private reportedAt: number | null = null;
  /** Requests per second of the counters in the last report. */
  private demands = new Map<number, number>();
  /** Counters that had demand anywhere in the last result. */
  private active = new Set<number>();
  /** Counters of long periods whose use has not been in a result yet, oldest first. They wait for room in a report. */
  private readonly backlog = new Set<number>();

  /** `name` must be unique in the fleet and differ after a restart. */
  constructor(table: FleetCounterTable, name: string) {
    this.table = table;
    this.receipt = keyPrefix.receipt + name;
  }

  report(now: number): RateUses {
    const { table } = this;
    const seconds = Math.min(settleMs, Math.max(fastIntervalMs, now - (this.reportedAt ?? now))) / 1000;
    this.reportedAt = now;
    const uses: [id: number, use: RateUse][] = [];
    for (const id of this.candidates(now)) {
      const counter = table.open(id, now);
      if (counter === null) continue;
      const demand = smoothed(this.demands.get(id) ?? 0, counter.asked, seconds);
      if (this.matters(id, counter, demand)) {
        uses.push([id, this.useOf(counter, demand, now)]);
        if (counter.asked > 0 && counter.period > settleMs && this.backlog.size < maxFleetCounters)
          this.backlog.add(id);
      } else this.backlog.delete(id);
      counter.asked = 0;
      table.close();
    }
    const routes = uses.filter(([id]) => isRoute(id)).length;
    const busiest = uses
      .toSorted(([a, [demandA]], [b, [demandB]]) => Number(isRoute(b)) - Number(isRoute(a)) || demandB - demandA)
      .slice(0, Math.min(maxReportedCounters - 1, routes + Math.ceil(clientsPerRound / table.proxies)));
    this.truncated = busiest.length < uses.length;
    this.demands = new Map(busiest.map(([id, [demand]]) => [id, demand]));
    const report = Object.fromEntries(busiest.map(([id, use]) => [keyOf(id), use]));
    report[this.receipt] = [1, ++this.sequence, 0, 0];
    this.sent.set(this.sequence, report);
    this.sent.delete(this.sequence - keptReports);
    return report;
  }

  receive(result: RateUses, now: number): void {
    const entries = Object.entries(result);
    const receipts = entries.filter(([key]) => key.startsWith(keyPrefix.receipt));
    // A proxy that has moved to another operator is counted twice for a moment.
    if (receipts.some(([, [count]]) => count > 1)) return;
    const receipt = result[this.receipt];
    // A proxy that has just started is not in the sums yet.
    const proxies = receipts.length + (receipt === undefined ? 1 : 0);
    const own = receipt === undefined ? (this.hasResult ? undefined : {}) : this.sent.get(receipt[1]);
    if (own === undefined || this.awaitsOthers(proxies, now)) return;
    this.hasResult ||= receipt !== undefined;
    const before = this.active;
    this.active = new Set();
    for (const [key, all] of entries) {
      const id = Number.parseInt(key.slice(1), 36);
      if (key !== keyOf(id) || !Number.isSafeInteger(id)) continue;
      if (all[0] > 0) this.active.add(id);
      before.delete(id);
      if (key in own) this.backlog.delete(id);
      this.update(id, now, (counter) => subtract(counter, all, own[key] ?? unused));
    }
    for (const id of before) this.update(id, now, (counter) => subtract(counter, unused, unused));
    this.table.proxies = proxies;
    this.table.markResult(now, this.truncated || entries.length >= maxReportedCounters);
  }

  /** After an outage of the operator, proxies reconnect one by one. The missing ones still use their last share. */
  private awaitsOthers(proxies: number, now: number): boolean {
    const { table } = this;
    const incomplete = this.hasResult && table.isStale(now) && proxies < table.proxies;
    this.incompleteSince = incomplete ? (this.incompleteSince ?? now) : null;
    return this.incompleteSince !== null && now - this.incompleteSince < reconnectMs;
  }

  private candidates(now: number): Set<number> {
    const ids = new Set([...this.table.takeAsked(), ...this.demands.keys(), ...this.active]);
    if (this.table.proxies === 1 || this.table.isStale(now)) return ids;
    let room = maxReportedCounters;
    for (const id of this.backlog) {
      if (room-- === 0) break;
      ids.add(id);
    }
    return ids;
  }

  private matters(id: number, { limit, period, used }: FleetCounter, demand: number): boolean {
    if (demand < idleDemand) return used > 0 && (this.active.has(id) || this.backlog.has(id));
    if (isRoute(id) || this.active.has(id)) return true;
    return Math.max(used, (demand * Math.min(period, settleMs)) / 1000) >= (reportFrom * limit) / this.table.proxies;
  }

  private useOf({ end, used }: FleetCounter, demand: number, now: number): RateUse {
    // Requests expected until the other proxies have received this report. A single request reserves nothing.
    const expected = Math.floor((demand * Math.min(settleMs, end - this.table.timeAt(now))) / 1000 - singleRequest);
    const reserved = Math.max(0, Math.min(expected, this.table.allowance(now) - used));
    return [demand < idleDemand ? 0 : Math.round(demand * 100) / 100, end, used, reserved];
  }

  private update(id: number, now: number, change: (counter: FleetCounter) => void): void {
    const counter = this.table.open(id, now);
    if (counter === null) return;
    change(counter);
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

function subtract(counter: FleetCounter, all: RateUse, own: RateUse): void {
  const [demand, end] = all;
  counter.demand = own[0];
  counter.demandElsewhere = Math.max(0, demand - own[0]);
  if (counter.period === 0 && end > counter.end) startPeriod(counter, end);
  const [, , used, reserved] = end === counter.end ? all : unused;
  const [, , ownUsed, ownReserved] = end === counter.end && own[1] === end ? own : unused;
  // What a proxy has used stays used when it leaves.
  counter.usedElsewhere = Math.max(counter.usedElsewhere, used - ownUsed);
  counter.claimedElsewhere = counter.usedElsewhere + Math.max(0, reserved - ownReserved);
  if (ownUsed + ownReserved > 0) counter.claimed = ownUsed + ownReserved;
}
