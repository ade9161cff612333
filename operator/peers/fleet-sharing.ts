// Merges what proxies report (proxy/contract/fleet-topics.ts) and returns the result to all of them:
//
//   proxies ─▶ their replica ─▶ leader ─▶ every replica ─▶ proxies          every five seconds
//
// Lossy: whatever is not sent now is sent anew the next time. A new leader waits until the others had time to report, and
// as long as there is no leader, proxies keep the last result.

import {
  fleetIntervalMs,
  fleetTopics,
  isTopic,
  type FleetState,
  type TopicName,
} from '#proxy/contract/fleet-topics.ts';
import type { Clock } from '#proxy/process/clock.ts';
import { FleetParts, fleetOf, type FleetPlace, type MergedState } from '#operator/publish/fleet-parts.ts';
import type { Sessions } from '#operator/publish/sessions.ts';
import type { FleetMessage } from './messages.ts';

/** Rounds in which a new leader only listens. */
const silentRounds = 2;

/** The way to the other replicas. */
export interface Replicas {
  readonly leading: boolean;
  /** As leader. */
  tellAll(message: FleetMessage): void;
  /** As one that does not lead. */
  tellLeader(message: FleetMessage): void;
}

export class FleetSharing implements Disposable {
  /** Keys that were beyond the bound of their topic in the last round, by topic. */
  readonly dropped = new Map<string, number>();
  private readonly sessions: Sessions;
  private readonly clock: Clock;
  /** Null = there are no others. */
  private readonly replicas: Replicas | null;
  /** What other replicas reported. */
  private readonly others: FleetParts;
  private readonly results = new Map<string, FleetPlace & FleetState & { readonly at: number }>();
  private rounds = 0;
  private cancel: () => void;

  constructor(sessions: Sessions, clock: Clock, replicas: Replicas | null = null) {
    this.sessions = sessions;
    this.clock = clock;
    this.replicas = replicas;
    this.others = new FleetParts(() => clock.now());
    this.cancel = this.schedule();
  }

  /** The newest results. */
  states(): readonly (FleetPlace & FleetState)[] {
    return [...this.results.values()];
  }

  /** The results of a topic, one for each fleet. */
  recent(topic: TopicName, maxAgeMs: number): readonly FleetState[] {
    const since = this.clock.now() - maxAgeMs;
    return [...this.results.values()].filter((result) => result.topic === topic && result.at >= since);
  }

  /** Another replica reported for its proxies. */
  reported(from: { readonly name: string; readonly connection: object }, message: FleetMessage): void {
    const { topic, audiences, values, proxies } = message;
    if (isTopic(topic)) this.others.take(from, { fleet: fleetOf(audiences), topic }, { values, proxies });
  }

  left(from: { readonly name: string; readonly connection: object }): void {
    this.others.leave(from.name, from.connection);
  }

  /** The leader's result. */
  heard({ topic, audiences, values, proxies }: FleetMessage): void {
    if (isTopic(topic)) this.share({ fleet: fleetOf(audiences), topic }, { values, proxies });
  }

  [Symbol.dispose](): void {
    this.cancel();
  }

  private schedule(): () => void {
    return this.clock.timer(fleetIntervalMs, () => {
      this.round();
      this.cancel = this.schedule();
    });
  }

  private round(): void {
    const { replicas } = this;
    if (replicas !== null && !replicas.leading) {
      this.rounds = 0;
      for (const state of this.sessions.reported.merged()) replicas.tellLeader(messageOf(state));
      return;
    }
    if (replicas !== null && this.rounds++ < silentRounds) return;
    for (const topic of Object.keys(fleetTopics)) this.dropped.set(topic, 0);
    for (const state of this.sessions.reported.merged(this.others)) {
      const { topic } = state.place;
      this.dropped.set(topic, (this.dropped.get(topic) ?? 0) + state.dropped);
      this.share(state.place, state);
      replicas?.tellAll(messageOf(state));
    }
  }

  private share(place: FleetPlace, { values, proxies }: FleetState): void {
    this.results.set(`${place.topic}\n${place.fleet}`, { ...place, values, proxies, at: this.clock.now() });
    if (!('operatorsOnly' in fleetTopics[place.topic])) this.sessions.share(place, { values, proxies });
  }
}

function messageOf({ place, values, proxies }: MergedState & { readonly place: FleetPlace }): FleetMessage {
  return { type: 'fleet', topic: place.topic, audiences: place.fleet.split('\n'), values: { ...values }, proxies };
}
