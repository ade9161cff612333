// A proxy's role in its fleet: it reports its part of each topic, keeps the latest fleet-wide result, and answers
// operators' questions. Topics and questions are registered by the modules that own them.

import {
  fastIntervalMs,
  fleetIntervalMs,
  fleetTopics,
  isFast,
  isTopic,
  mergeValues,
  readValues,
  type FleetState,
  type FleetTopic,
  type FleetValues,
  type TopicName,
} from '#proxy/common/contract/reports/fleet-topics.ts';
import type { RefreshCall, RefreshReply } from '#proxy/common/contract/reports/login-refreshes.ts';
import { contain } from '#proxy/common/process/contain.ts';
import type { FleetMember } from '#proxy/runtime/sources/source.ts';
import type { Timer } from '#proxy/common/process/clock.ts';

export interface FleetDeps {
  /** Monotonic milliseconds. */
  readonly now: () => number;
  readonly timer: Timer;
}

interface ReceivedState extends FleetState {
  readonly at: number;
}

/** Null = nothing to report. */
type Part = () => FleetValues | Promise<FleetValues> | null;
type Answer = (input: unknown, signal: AbortSignal) => unknown;

export class Fleet implements FleetMember, Disposable {
  report: ((topic: string, payload: unknown) => boolean) | null = null;
  sendRefreshCall?: (call: RefreshCall) => boolean;
  onRefreshReply?: (reply: RefreshReply) => void;
  private readonly deps: FleetDeps;
  private readonly parts = new Map<TopicName, Part>();
  private readonly answers = new Map<string, Answer>();
  private readonly received = new Map<TopicName, ReceivedState>();
  private readonly listeners = new Map<TopicName, (state: FleetState) => void>();
  private readonly timers = new Map<TopicName, () => void>();
  private localAddress = '';

  constructor(deps: FleetDeps) {
    this.deps = deps;
  }

  /** `part` is called each time the topic is reported. */
  reports(topic: TopicName, part: Part): void {
    this.parts.set(topic, part);
    if (!this.timers.has(topic)) this.schedule(topic);
  }

  /** `listener` gets each result of the topic. */
  listens(topic: TopicName, listener: (state: FleetState) => void): void {
    this.listeners.set(topic, listener);
  }

  /** `answer` may be asynchronous. Its result must be JSON. */
  answersTo(question: string, answer: Answer): void {
    this.answers.set(question, answer);
  }

  /** The last result for all proxies, including this one; null = none has arrived since startup. */
  state(topic: TopicName): (FleetState & { readonly ageMs: number }) | null {
    const received = this.received.get(topic);
    if (received === undefined) return null;
    const { values, proxies, at } = received;
    return { values, proxies, ageMs: this.deps.now() - at };
  }

  /** The state of every topic that has a result, for debug pages. */
  states(): Readonly<Record<string, unknown>> {
    return Object.fromEntries(
      [...this.received.keys()]
        .filter((topic) => !('isHidden' in fleetTopics[topic]))
        .map((topic) => [topic, this.state(topic)]),
    );
  }

  /** Reports immediately, so that there is no gap when a proxy moves from another operator. */
  connected(localAddress = ''): void {
    this.localAddress = localAddress;
    for (const topic of this.parts.keys()) this.sendNow(topic);
  }

  receive(name: string, { values, proxies }: FleetState): void {
    if (!isTopic(name)) return;
    const read = readValues(fleetTopics[name], values);
    if (read === null) return;
    this.received.set(name, { values: read, proxies, at: this.deps.now() });
    contain({ work: 'feature', topic: name }, () => this.listeners.get(name)?.({ values: read, proxies }));
  }

  async answer(question: string, input: unknown, signal: AbortSignal): Promise<unknown> {
    const answer = this.answers.get(question);
    if (answer === undefined) throw new Error(`this version of the proxy does not know the question ${question}`);
    return answer(input, signal);
  }

  [Symbol.dispose](): void {
    for (const cancel of this.timers.values()) cancel();
  }

  private schedule(topic: TopicName): void {
    const cancel = this.deps.timer(isFast(topic) ? fastIntervalMs : fleetIntervalMs, () => {
      this.schedule(topic);
      this.sendNow(topic);
    });
    this.timers.set(topic, cancel);
  }

  sendNow(topic: TopicName): void {
    contain({ work: 'feature', topic }, () => {
      const values = this.parts.get(topic)?.() ?? null;
      if (values instanceof Promise) void values.then((late: FleetValues) => this.send(topic, late));
      else if (values !== null) this.send(topic, values);
    });
  }

  private send(topic: TopicName, part: FleetValues): void {
    const { withAddress }: FleetTopic = fleetTopics[topic];
    const values = withAddress?.(part, this.localAddress) ?? part;
    // Merging applies the bounds of the topic.
    this.report?.(topic, mergeValues(fleetTopics[topic], [{ values, ageMs: 0 }]).values);
  }
}
