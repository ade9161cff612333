// Summarizes the ListenerSets of a Gateway: how many are attached, and which ports they need. The sets are divided into
// shards, so that a change of one set only requires reading the other sets of its shard.

import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { objects } from '#operator/compile/engine/inputs.ts';
import { gatewaySets, gatewaySetShards, setShardKeys } from '../claims.ts';
import { isAccepted, type ListenerState, setStateCell } from './gateways.ts';
import { hasUsableListener } from './listener-facts.ts';
import { streamModeOf } from './listener-rules.ts';

export interface SetSummary {
  /** The number of ListenerSets that have a usable listener. */
  readonly attached: number;
  /** The oldest listener of each shard for each use of a port (see useOf()), sorted by age. */
  readonly listeners: readonly ListenerState[];
}

interface Shard {
  readonly attached: number;
  readonly listeners: readonly (readonly [order: string, listener: ListenerState])[];
}

/** `gateway`: `namespace/name`. */
export function setSummary(read: Reader, gateway: string): SetSummary {
  const keys = read.get(gatewaySets, gateway) === null ? [] : setShardKeys(gateway);
  const shards = keys.map((key) => read.get(shardCell, key));
  return {
    attached: shards.reduce((sum, { attached }) => sum + attached, 0),
    listeners: shards
      .flatMap(({ listeners }) => listeners)
      .toSorted(([a], [b]) => Number(a > b) - Number(a < b))
      .map(([, listener]) => listener),
  };
}

/**
 * Returns every listener of the admitted ListenerSets, oldest first. The calling cell is recomputed whenever any set
 * changes.
 */
export function allSetListeners(read: Reader, gateway: string): ListenerState[] {
  const sets = [...(read.get(gatewaySets, gateway)?.entries() ?? [])];
  return sets.flatMap(([, key]) => read.get(setStateCell, key)?.listeners ?? []);
}

/** Key: one of setShardKeys(). */
const shardCell: CellKind<Shard> = {
  name: 'gateway-set-shard',
  level: levels.hostTables,
  same: sameValue,
  compute(shard, read) {
    let attached = 0;
    const byUse = new Map<string, [string, ListenerState]>();
    for (const [order, key] of read.get(gatewaySetShards, shard)?.entries() ?? []) {
      const set = read.get(objects, key);
      const listeners = read.get(setStateCell, key)?.listeners ?? [];
      if (set !== null && hasUsableListener(read, set, listeners)) attached++;
      for (const listener of listeners) {
        const use = useOf(listener);
        if (!byUse.has(use)) byUse.set(use, [order, listener]);
      }
    }
    return { attached, listeners: [...byUse.values()] };
  },
};

/**
 * Returns the same key for listeners that have the same effect on the ports, the Service and the default certificate of
 * the Gateway.
 */
function useOf(listener: ListenerState): string {
  const { spec, served, secrets } = listener;
  const hasDefaultCertificate = served?.hostname === '' && secrets.length > 0;
  return [
    spec.port,
    spec.protocol,
    streamModeOf(spec),
    isAccepted(listener),
    served !== null,
    hasDefaultCertificate,
  ].join();
}
