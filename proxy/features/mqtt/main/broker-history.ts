// Samples the stats of the brokers, so that the console can show the 15 minutes before it was opened.

import { brokerHistory, locateQuestion, type BrokerPoint } from '#proxy/common/contract/reports/mqtt-questions.ts';
import { kindOfUnit, unitName } from '#proxy/common/contract/units/names.ts';
import type { BrokerStats } from '../worker/broker-stats.ts';
import type { Parts } from './broker-questions.ts';

interface History {
  readonly at: number;
  readonly stats: BrokerStats;
  readonly points: readonly BrokerPoint[];
}

export function keepBrokerHistory({ fleet, threads, units }: Parts): Disposable {
  const histories = new Map<string, History>();
  fleet.answersTo('mqttHistory', async (input) => {
    const { object } = locateQuestion.parse(input);
    const [shared = false] = await threads.ask<boolean>('mqttLocate', object);
    return { shared, points: histories.get(object)?.points ?? [] };
  });
  const sample = async (): Promise<void> => {
    for (const object of histories.keys())
      if (!units.accepted.has(unitName('broker', object))) histories.delete(object);
    if (!hasBroker(units.accepted.names())) return;
    for (const stats of (await threads.ask<BrokerStats[]>('mqttFigures', null)).flat())
      histories.set(stats.object, extended(histories.get(stats.object), stats));
  };
  return setInterval(() => void sample(), brokerHistory.stepMs).unref();
}

function hasBroker(units: Iterable<string>): boolean {
  for (const name of units) if (kindOfUnit(name) === 'broker') return true;
  return false;
}

function extended(before: History | undefined, stats: BrokerStats): History {
  const at = performance.now();
  const seconds = Math.max(brokerHistory.stepMs, at - (before?.at ?? at)) / 1000;
  const rate = (field: 'received' | 'sent' | 'dropped'): number => {
    const [now, then] = [total(stats[field]), total(before?.stats[field] ?? [])];
    // The counters start again with their broker.
    return (now < then ? now : now - then) / seconds;
  };
  const { connections, sessions, queuedMessages: queued, retainedMessages: retained } = stats;
  const rates = { received: rate('received'), sent: rate('sent'), dropped: rate('dropped') };
  const points = [{ connections, sessions, queued, retained, ...rates }, ...(before?.points ?? [])];
  return { at, stats, points: points.slice(0, brokerHistory.steps) };
}

function total(counts: readonly number[] | BrokerStats['dropped']): number {
  return Object.values<number>(counts).reduce((sum, count) => sum + count, 0);
}
