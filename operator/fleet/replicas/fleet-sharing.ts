// Merges what proxies report (proxy/common/contract/reports/fleet-topics.ts) and returns the result to all of them:
//
//   proxies ─▶ their replica ─▶ leader ─▶ every replica ─▶ proxies          every five seconds, or several times a second
//
// Lossy: anything not sent now is sent the next time. A new leader waits until the others have had time to report.
// While there is no leader, proxies keep the last result. Calls about the refresh of a login take the same way to the
// leader, but are answered at once.

import {
  fastIntervalMs,
  fleetIntervalMs,
  fleetTopics,
  isFast,
  isTopic,
  type FleetState,
  type TopicName,
} from '#proxy/common/contract/reports/fleet-topics.ts';
import type { RefreshCall } from '#proxy/common/contract/reports/login-refreshes.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import {
  FleetParts,
  fleetOf,
  keyOf,
  type FleetPlace,
  type MergedState,
  type Relay,
} from '#operator/fleet/publish/fleet-parts.ts';
import type { Sessions } from '#operator/fleet/publish/sessions/sessions.ts';
import type { FleetMessage } from './messages.ts';
import { RefreshLeases } from './refresh-leases.ts';

/** Rounds in which a new leader only listens. */
const silentRounds = 2;
const trailingRounds = 10;
/** Minimum milliseconds between two rounds triggered by urgent reports. */
const urgentGapMs = 20;

export interface Replicas {
  readonly leading: boolean;
  /** Used by the leader. */
  sendToAll(message: FleetMessage): void;
  /** Used by followers. */
  sendToLeader(message: FleetMessage): void;
  /** Used by followers. Returns false if no leader can be reached. */
  sendRefreshCall?(session: string, call: RefreshCall): boolean;
}

type OwnProxies = Pick<Sessions, 'reported' | 'share'> & Partial<Pick<Sessions, 'relayRefreshCall'>>;

export class FleetSharing implements Disposable {
  /** Keys that exceeded their topic's limit in the last round, by topic. */
  readonly dropped = new Map<string, number>();
  /** The running and recent refreshes of login sessions. Only the leader records them. */
  readonly refreshes: RefreshLeases;
  private readonly sessions: OwnProxies;
  private readonly clock: Clock;
  /** Null if there are no other replicas. */
  private readonly replicas: Replicas | null;
  /** What other replicas reported. */
  private readonly others: FleetParts;
  private readonly results = new Map<string, FleetPlace & FleetState & { readonly at: number }>();
  /** What the leader holds from this replica. */
  private readonly forwarded = new Map<string, FleetPlace>();
  private readonly listeners = new Map<TopicName, (state: FleetPlace & FleetState) => void>();
  private rounds = 0;
  private fastRounds = 0;
  private cancel: () => void;
  private cancelFast: (() => void) | null = null;
  private cancelUrgent: (() => void) | null = null;
  private urgentAt = Number.NEGATIVE_INFINITY;

  constructor(sessions: OwnProxies, clock: Clock, replicas: Replicas | null = null) {
    this.sessions = sessions;
    this.clock = clock;
    this.replicas = replicas;
    this.others = new FleetParts(() => clock.now());
    for (const parts of [sessions.reported, this.others]) parts.onFast = (isUrgent) => this.tookFast(isUrgent);
    this.cancel = this.schedule();
    this.refreshes = new RefreshLeases(clock);
    sessions.relayRefreshCall = (from, call) => {
      if (replicas !== null && !replicas.leading) return replicas.sendRefreshCall?.(from.id, call) === true;
      from.sendRefreshReply(this.refreshes.take(call));
      return true;
    };
  }

  /** The newest results. */
  states(): readonly (FleetPlace & FleetState)[] {
    return [...this.results.values()];
  }

  recent(topic: TopicName, maxAgeMs: number): readonly FleetState[] {
    const since = this.clock.now() - maxAgeMs;
    return [...this.results.values()].filter((result) => result.topic === topic && result.at >= since);
  }

  /** `listener` gets each result of the topic, for each fleet. */
  listens(topic: TopicName, listener: (state: FleetPlace & FleetState) => void): void {
    this.listeners.set(topic, listener);
  }

  /** The leader's `listener` gets the reports that are not merged. Returns the function that sends a result. */
  relayTo(topic: TopicName, listener: Relay): Relay {
    const { replicas, sessions } = this;
    this.others.relays.set(topic, listener);
    sessions.reported.relays.set(topic, (place, values) => {
      if (replicas === null || replicas.leading) listener(place, values);
      else replicas.sendToLeader(messageOf({ place, values, proxies: 1, dropped: 0 }));
    });
    return (place, values) => {
      sessions.share(place, { values, proxies: 1 });
      replicas?.sendToAll(messageOf({ place, values, proxies: 1, dropped: 0 }));
    };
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
  onMessage({ topic, audiences, values, proxies }: FleetMessage): void {
    if (isTopic(topic)) this.share({ fleet: fleetOf(audiences), topic }, { values, proxies });
  }

  [Symbol.dispose](): void {
    this.cancel();
    this.cancelFast?.();
    this.cancelUrgent?.();
    this.refreshes[Symbol.dispose]();
    for (const parts of [this.sessions.reported, this.others]) parts.onFast = null;
  }

  private schedule(): () => void {
    return this.clock.timer(fleetIntervalMs, () => {
      this.rounds++;
      this.round(false);
      if (this.cancelFast === null && this.replicas?.leading === false) this.round(true);
      this.cancel = this.schedule();
    });
  }

  private tookFast(isUrgent: boolean): void {
    this.scheduleFast();
    if (!isUrgent) return;
    this.cancelUrgent ??= this.clock.timer(Math.max(0, this.urgentAt + urgentGapMs - this.clock.now()), () => {
      this.cancelUrgent = null;
      this.urgentAt = this.clock.now();
      this.round(true, isForLeader);
    });
  }

  /** Fast rounds only run while reports arrive, and briefly afterwards to propagate a proxy's departure. */
  private scheduleFast(rounds = trailingRounds): void {
    this.fastRounds = rounds;
    this.cancelFast ??= this.clock.timer(fastIntervalMs, () => {
      this.cancelFast = null;
      this.round(true);
      if (this.fastRounds > 0) this.scheduleFast(this.fastRounds - 1);
    });
  }

  private round(fast: boolean, takes: (topic: TopicName) => boolean = () => true): void {
    const { replicas } = this;
    if (replicas !== null && !replicas.leading) {
      this.rounds = 0;
      this.forward(replicas, fast, takes);
      return;
    }
    const isNew = replicas !== null && this.rounds <= silentRounds;
    const isDue = (topic: TopicName): boolean =>
      takes(topic) && (!isNew || isForLeader(topic) || 'isAdditive' in fleetTopics[topic]);
    for (const topic of Object.keys(fleetTopics))
      if (isTopic(topic) && isFast(topic) === fast && isDue(topic)) this.dropped.set(topic, 0);
    for (const state of this.sessions.reported.merged(this.others, fast)) {
      const { topic } = state.place;
      if (!isDue(topic)) continue;
      this.dropped.set(topic, (this.dropped.get(topic) ?? 0) + state.dropped);
      this.share(state.place, state);
      if (!isForLeader(topic)) replicas?.sendToAll(messageOf(state));
    }
  }

  /** Withdraws this replica's part of a fleet without proxies, which the leader would otherwise keep. */
  private forward(replicas: Replicas, fast: boolean, takes: (topic: TopicName) => boolean): void {
    const states = new Map(this.sessions.reported.merged(undefined, fast).map((state) => [keyOf(state.place), state]));
    for (const [key, { place }] of states) this.forwarded.set(key, place);
    for (const [key, place] of this.forwarded) {
      if (isFast(place.topic) !== fast || !takes(place.topic)) continue;
      replicas.sendToLeader(messageOf(states.get(key) ?? { place, values: {}, proxies: 0, dropped: 0 }));
      if (!states.has(key)) this.forwarded.delete(key);
    }
  }

  private share(place: FleetPlace, { values, proxies }: FleetState): void {
    this.results.set(keyOf(place), { ...place, values, proxies, at: this.clock.now() });
    this.listeners.get(place.topic)?.({ ...place, values, proxies });
    if ('operatorsOnly' in fleetTopics[place.topic] || isForLeader(place.topic)) return;
    this.sessions.share(place, { values, proxies });
  }
}

function isForLeader(topic: TopicName): boolean {
  return 'forLeader' in fleetTopics[topic];
}

function messageOf({ place, values, proxies }: MergedState & { readonly place: FleetPlace }): FleetMessage {
  return { type: 'fleet', topic: place.topic, audiences: place.fleet.split('\n'), values: { ...values }, proxies };
}
