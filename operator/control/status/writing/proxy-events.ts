// Reports a proxy that does not acknowledge with an Event on its Pod. The first occurrence is written immediately.
// Repeats form a series: one Event with a count, updated at most every six minutes, as other cluster components do. The
// Event belongs to the Pod, regardless of session or leader.

import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { type ApiClient, ApiError } from '#operator/kubernetes/client/client.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { AckState } from '#operator/fleet/publish/acks.ts';
import {
  eventBody,
  eventKey,
  eventName,
  eventsPath,
  isNowhere,
  isThere,
  microTime,
  type EventDraft,
} from '#operator/kubernetes/writes/event-body.ts';
import { type Attempt, nothing } from '#operator/kubernetes/writes/write-queue.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';

export interface ProxyEventOptions {
  readonly client: Pick<ApiClient, 'request'>;
  readonly instance: string;
  readonly clock: Clock;
  /** Milliseconds since 1970. */
  readonly wallClock: () => number;
  /** Called when the Event with that key is due. */
  readonly mark: (key: string) => void;
}

/** Milliseconds between two writes about one Pod. */
export const seriesMs = 360_000;
/** Above this limit the oldest Pod is forgotten, and its series would start again. */
const maxPods = 1_000;

interface Silence {
  readonly event: EventDraft;
  /** How often the proxy went silent, and how many of those occurrences were written. */
  times: number;
  written: number;
  at: number | null;
  /** The count stored in the API server; 0 = unknown. */
  count: number;
}

export class ProxyEvents {
  private readonly options: ProxyEventOptions;
  private readonly silences = new Map<string, Silence>();
  private quarantined: ReadonlySet<string> = new Set();

  constructor(options: ProxyEventOptions) {
    this.options = options;
  }

  begin(): void {
    this.silences.clear();
    this.quarantined = new Set();
  }

  owns(key: string): boolean {
    return this.silences.has(key);
  }

  look({ sessions }: AckState): void {
    const before = this.quarantined;
    const now = new Set<string>();
    for (const { id, quarantined, pod, noProxy } of sessions) {
      if (!quarantined || noProxy === true || pod === undefined) continue;
      now.add(id);
      if (!before.has(id)) this.fellSilent({ about: { apiVersion: 'v1', kind: 'Pod', ...pod }, ...notAcknowledging });
    }
    this.quarantined = now;
  }

  attempt(key: string): Attempt {
    const silence = this.silences.get(key);
    if (silence === undefined || silence.times === silence.written) return nothing;
    const left = silence.at === null ? 0 : silence.at + seriesMs - this.options.clock.now();
    return left > 0 ? { kind: 'later', ms: left } : { kind: 'write', run: () => this.write(key, silence) };
  }

  private fellSilent(event: EventDraft): void {
    // The note is not part of the key: a Pod has one Event with this reason.
    const key = eventKey(event, '');
    const silence = this.silences.get(key) ?? { event, times: 0, written: 0, at: null, count: 0 };
    silence.times++;
    this.silences.set(key, silence);
    evictOldest(this.silences, maxPods);
    this.options.mark(key);
  }

  private async write(key: string, silence: Silence): Promise<void> {
    const { times } = silence;
    try {
      silence.count = await this.counted(key, silence, times - silence.written);
    } catch (error) {
      if (!isNowhere(error)) throw error;
    }
    silence.written = times;
    silence.at = this.options.clock.now();
    // Occurrences during the write are reported in the next interval.
    if (silence.times > times) this.options.mark(key);
  }

  /** Adds the new occurrences to the Event and returns its count. */
  private async counted(key: string, { event, count }: Silence, more: number): Promise<number> {
    if (count > 0) {
      const written = await this.patch(key, event, count + more);
      if (written !== null) return written;
    }
    try {
      await this.create(key, event, more);
      return more;
    } catch (error) {
      if (!isThere(error)) throw error;
    }
    // A previous leader created the Event, or this replica did before a restart.
    const present = await this.read(key, event);
    if (more === 1 && this.options.wallClock() - present.at < seriesMs) return present.count;
    return (await this.patch(key, event, present.count + more)) ?? 0;
  }

  private async create(key: string, event: EventDraft, count: number): Promise<void> {
    const { client, wallClock, instance } = this.options;
    const now = wallClock();
    const body = { ...eventBody(key, event, { now, instance }), ...(count > 1 ? seriesOf(count, now) : {}) };
    await client.request({ method: 'POST', path: eventsPath(event.about.namespace), body });
  }

  /** Returns null if the Event has expired; Events live for an hour. */
  private async patch(key: string, event: EventDraft, count: number): Promise<number | null> {
    try {
      await this.change(key, event, seriesOf(count, this.options.wallClock()));
      return count;
    } catch (error) {
      if (error instanceof ApiError && error.status === 404) return null;
      throw error;
    }
  }

  /** Reads the Event with a no-op patch, which needs no extra permission. */
  private async read(key: string, event: EventDraft): Promise<{ readonly count: number; readonly at: number }> {
    const { series, eventTime } = (await this.change(key, event, {})) as Mapping;
    const { count, lastObservedTime } = (series ?? {}) as Mapping;
    const at = typeof lastObservedTime === 'string' ? lastObservedTime : eventTime;
    return { count: typeof count === 'number' ? count : 1, at: typeof at === 'string' ? Date.parse(at) : 0 };
  }

  private change(key: string, { about }: EventDraft, body: Mapping): Promise<unknown> {
    const path = `${eventsPath(about.namespace)}/${eventName(key)}`;
    const contentType = 'application/merge-patch+json';
    return this.options.client.request({ method: 'PATCH', path, contentType, body });
  }
}

function seriesOf(count: number, now: number): Mapping {
  return { series: { count, lastObservedTime: microTime(now) } };
}

const notAcknowledging = {
  reason: 'NotAcknowledging',
  action: 'Program',
  note: 'The proxy has not acknowledged a change within 10 s. Until it does, the conditions of objects ignore it.',
};
