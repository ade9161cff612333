// Keeps a new proxy unready until its MQTT brokers have reached or read their stores, so that a rollout does not move
// clients to a proxy that cannot admit them yet. The wait is limited, because a store that is down must not stop HTTP.

import { brokerContent } from '#proxy/common/contract/units/broker-unit.ts';
import type { BrokerStats } from '../worker/broker-stats.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { UnitTable } from '#proxy/runtime/main/unit-table.ts';
import { type Runtime } from '#proxy/runtime/main/runtime.ts';
import { keyOfUnit, kindOfUnit } from '#proxy/common/contract/units/names.ts';

interface StoreWaitDeps {
  readonly log: Log;
  readonly stats: () => Promise<readonly Pick<BrokerStats, 'object' | 'awaitsStore'>[]>;
  /** Replaces the timer that has the same name. */
  readonly setTimer: (name: string, ms: number, run: () => void) => void;
}

const timeoutMs = 10_000;
const pollMs = 50;

export function awaitStores(runtime: Runtime, log: Log): void {
  const stores = new StoreWait({
    log,
    stats: async () => (await runtime.threads.ask<BrokerStats[]>('mqttFigures', null)).flat(),
    setTimer: (name, ms, run) => runtime.setTimer(name, ms, run),
  });
  runtime.addGate({
    begin: () => stores.begin(brokersWithStore(runtime.units.accepted)),
    notReady: () => (stores.awaited.length === 0 ? null : `waiting for the store of MQTTProxy ${stores.awaited[0]}`),
  });
}

class StoreWait {
  /** `namespace/name` of the MQTTProxies that the proxy still waits for. */
  awaited: readonly string[] = [];
  private readonly deps: StoreWaitDeps;

  constructor(deps: StoreWaitDeps) {
    this.deps = deps;
  }

  /** A wait in progress keeps its deadline. */
  begin(objects: readonly string[]): void {
    const isUnderWay = this.awaited.length > 0;
    this.awaited = objects;
    if (isUnderWay || objects.length === 0) return;
    this.deps.setTimer('store deadline', timeoutMs, () => {
      if (this.awaited.length === 0) return;
      this.deps.log.warn({ objects: this.awaited }, 'cannot reach the MQTT store; the proxy becomes ready without it');
      this.awaited = [];
    });
    void this.check();
  }

  private async check(): Promise<void> {
    // A restarting thread returns no stats.
    const stats = await this.deps.stats().catch(() => []);
    const reached = new Set(stats.filter(({ awaitsStore }) => !awaitsStore).map(({ object }) => object));
    this.awaited = this.awaited.filter((object) => !reached.has(object));
    if (this.awaited.length > 0) this.deps.setTimer('store check', pollMs, () => void this.check());
  }
}

function brokersWithStore(units: UnitTable['accepted']): string[] {
  return [...units.names()].flatMap((name) => {
    if (kindOfUnit(name) !== 'broker') return [];
    const service = brokerContent.safeParse(units.get(name)?.content).data?.service;
    return service?.redis || service?.sqlite ? keyOfUnit(name) : [];
  });
}
