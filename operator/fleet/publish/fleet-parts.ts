// The newest report of each sender on the topics that a fleet shares (proxy/common/contract/reports/fleet-topics.ts). A sender is a proxy, or
// another replica for all of its proxies. A silent sender counts for as long as it is connected. After that it lingers,
// because a proxy that moves to another replica is still serving.

import {
  fastIntervalMs,
  fleetTopics,
  isFast,
  mergeValues,
  readValues,
  type FleetState,
  type FleetTopic,
  type FleetValues,
  type TopicName,
} from '#proxy/common/contract/reports/fleet-topics.ts';

const lingerMs = 10_000;
/** A stopped proxy's share of a limit is unavailable for this long. */
const fastLingerMs = fastIntervalMs;

/** One topic, shared only among the proxies that serve the same audiences. */
export interface FleetPlace {
  /** Made by fleetOf(). */
  readonly fleet: string;
  readonly topic: TopicName;
}

export function fleetOf(audiences: readonly string[]): string {
  return audiences.toSorted().join('\n');
}

interface Part extends FleetState {
  readonly place: FleetPlace;
  readonly at: number;
}

interface Sender {
  connection: object;
  /** By place. */
  readonly parts: Map<string, Part>;
  leftAt: number | null;
}

export interface MergedState extends FleetState {
  /** The number of keys over the topic's limit. */
  readonly dropped: number;
}

export type Relay = (place: FleetPlace, values: FleetValues) => void;

export class FleetParts {
  /** The receivers of the topics whose reports are passed on instead of merged. */
  readonly relays = new Map<TopicName, Relay>();
  /** Called for each report on a fast topic. */
  onFast: ((isUrgent: boolean) => void) | null = null;
  private readonly now: () => number;
  private readonly senders = new Map<string, Sender>();

  /** `now`: monotonic milliseconds. */
  constructor(now: () => number) {
    this.now = now;
  }

  /** `connection` keeps a sender that has reconnected from being dropped when its old connection ends. */
  take(from: { readonly name: string; readonly connection: object }, place: FleetPlace, state: FleetState): void {
    const topic: FleetTopic = fleetTopics[place.topic];
    const values = readValues(topic, state.values);
    if (values === null) return;
    if (topic.merge === 'relay') return this.relays.get(place.topic)?.(place, values);
    const { name, connection } = from;
    const parts = this.senders.get(name)?.parts ?? new Map<string, Part>();
    const withdrawn = state.proxies === 0 || (isFast(place.topic) && Object.keys(values).length === 0);
    if (withdrawn) parts.delete(keyOf(place));
    else parts.set(keyOf(place), { place, values, proxies: state.proxies, at: this.now() });
    this.senders.set(name, { connection, parts, leftAt: null });
    if (isFast(place.topic)) this.onFast?.(topic.isUrgent?.(values) === true);
  }

  leave(name: string, connection: object): void {
    const sender = this.senders.get(name);
    if (sender?.connection === connection) sender.leftAt = this.now();
  }

  /** Merges the fast topics or the rest, with `others`. Omits unreported topics, since silence is not zero. */
  merged(others?: FleetParts, fast = false): (MergedState & { readonly place: FleetPlace })[] {
    const all = [...this.current(fast), ...(others?.current(fast) ?? [])];
    const places = Map.groupBy(all, ({ place }) => keyOf(place));
    return [...places.values()].flatMap((parts) => {
      const [first] = parts;
      if (first === undefined) return [];
      const now = this.now();
      const aged = parts.map(({ values, at }) => ({ values, ageMs: now - at }));
      const proxies = parts.reduce((sum, part) => sum + part.proxies, 0);
      return { place: first.place, ...mergeValues(fleetTopics[first.place.topic], aged), proxies };
    });
  }

  private *current(fast: boolean): Generator<Part> {
    const now = this.now();
    for (const [name, { parts, leftAt }] of this.senders) {
      const goneMs = now - (leftAt ?? now);
      if (goneMs >= lingerMs) {
        this.senders.delete(name);
        continue;
      }
      const counts = (topic: TopicName): boolean => !fast || goneMs < fastLingerMs || 'forLeader' in fleetTopics[topic];
      yield* [...parts.values()].filter(({ place: { topic } }) => isFast(topic) === fast && counts(topic));
    }
  }
}

export function keyOf({ fleet, topic }: FleetPlace): string {
  return `${topic}\n${fleet}`;
}
