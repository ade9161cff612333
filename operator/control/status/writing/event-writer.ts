// Writes Events about objects that get no conditions, objects that proxies reject, bad changes, and unresponsive
// proxies (proxy-events.ts). Each is created once. Events are best-effort: dropping one loses only a line of `kubectl
// describe`, so their number is bounded (event-shares.ts).

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Observed } from '#operator/kubernetes/watch/read-object.ts';
import { apiVersionOf, type Kinds } from '#operator/resources/kind.ts';
import { keyOf, type ObjectKey } from '#operator/resources/object.ts';
import type { AckState } from '#operator/fleet/publish/acks.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';
import { type Condition, conditionReasons, conditionTypes, rejectionText } from '../conditions.ts';
import type { ObjectStatus } from '../object-status.ts';
import {
  eventBody,
  eventKey,
  eventPrefix,
  eventsPath,
  isInvalid,
  isNowhere,
  isThere,
  noteOf,
  type EventDraft,
} from '#operator/kubernetes/writes/event-body.ts';
import { EventShares } from './event-shares.ts';
import { findingEvents, EventRateLimiter } from './finding-events.ts';
import { ProxyEvents, type ProxyEventOptions } from './proxy-events.ts';
import { hasAddresses } from './status-body.ts';
import { type Attempt, nothing } from '#operator/kubernetes/writes/write-queue.ts';

export interface EventOptions extends ProxyEventOptions {
  readonly kinds: Kinds;
  /** Findings that no condition shows. */
  readonly unreported: (status: ObjectStatus) => readonly Diagnostic[];
  readonly source: { observed(key: string): Observed | undefined };
  /** Called when an Event of that namespace is dropped. */
  readonly lost: (namespace: string) => void;
}

/** The maximum number of Events for one object at a time. */
const maxPerObject = 10;
/** The maximum number of objects that get an Event for one bad verdict. */
const maxPerChange = 10;
const maxRemembered = 20_000;
/**
 * Milliseconds to wait for another gateway to give an Ingress its address. A gateway that does not read IngressClasses,
 * such as a release with `watchNamespaces`, also serves classes that do not exist.
 */
const elsewhereMs = 30_000;
/** Findings about an object that is often applied moments later, or served by a release that does not read classes. */
const awaited: ReadonlySet<string> = new Set(['GatewayClassNotFound', 'ParentNotServed']);

export class EventWriter implements Disposable {
  private readonly options: EventOptions;
  private readonly proxies: ProxyEvents;
  /** Not created yet. */
  private readonly pending: EventShares;
  private readonly rateLimiter = new EventRateLimiter();
  /** Keys of Events that were created or suppressed by the rate limit, oldest first. */
  private readonly writtenKeys = new Set<string>();
  private readonly byObject = new Map<string, ReadonlySet<string>>();
  /** Events that wait to see whether another gateway serves the Ingress, with functions that cancel them. */
  private readonly postponed = new Map<string, () => void>();

  constructor(options: EventOptions) {
    this.options = options;
    this.proxies = new ProxyEvents(options);
    this.pending = new EventShares(options.mark, (_key, namespace) => options.lost(namespace));
  }

  /** Events dropped because the queues were full. */
  get dropped(): number {
    return this.pending.dropped;
  }

  /** Pending Events, excluding those about proxies. */
  get waiting(): number {
    return this.pending.size;
  }

  owns(key: string): boolean {
    return key.startsWith(eventPrefix);
  }

  /** Starts a term as leader. Existing Events are unknown, so each costs one attempt to create it. */
  begin(): void {
    this.pending.clear();
    this.proxies.begin();
    this.writtenKeys.clear();
    this.byObject.clear();
    this[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    for (const cancel of this.postponed.values()) cancel();
    this.postponed.clear();
  }

  look(key: string, status: ObjectStatus): void {
    const about = this.subjectOf(key, status);
    if (about === null) return;
    const events = new Map(
      eventsOf(status, this.options.unreported(status), about).map((event) => [eventKey(event), event]),
    );
    const before = this.byObject.get(key);
    if (events.size === 0 && before === undefined) return;
    for (const gone of before ?? []) if (!events.has(gone)) this.forget(gone);
    if (events.size === 0) this.byObject.delete(key);
    else this.byObject.set(key, new Set(events.keys()));
    for (const [name, event] of events) {
      if (this.writtenKeys.has(name) || this.pending.has(name)) continue;
      if (event.reason === 'IngressClassNotFound' || awaited.has(event.reason)) this.postpone(key, name, event);
      else if (this.rateLimiter.admits(event, this.options.clock.now())) this.pending.add(name, event);
      else this.remember(name);
    }
  }

  /** Reports that another writer keeps overwriting the status of the object. */
  contested(key: string, status: ObjectStatus, className: string): void {
    const about = this.subjectOf(key, status);
    // An Event needs a namespace.
    if (about === null || about.namespace === '') return;
    const note = `Another writer keeps overwriting the status, so a published address may alternate. If two installations have the className ${className}, change it in one of them.`;
    const event = { about, reason: 'StatusOverwritten', action: 'WriteStatus', note };
    const name = eventKey(event);
    if (this.writtenKeys.has(name) || this.pending.has(name)) return;
    if (this.rateLimiter.admits(event, this.options.clock.now())) this.pending.add(name, event);
  }

  /**
   * Queues the Events for a bad verdict. An Event may lack the UID, which is unknown for deleted objects and for kinds
   * without a status.
   */
  badChange(objects: readonly ObjectKey[], text: string, id: string): void {
    for (const object of objects.slice(0, maxPerChange)) {
      const { namespace, name } = object;
      const kind = this.options.kinds.get(object.kind);
      // An Event needs a namespace.
      if (kind === undefined || namespace === '') continue;
      const uid = this.options.source.observed(keyOf(object))?.uid ?? '';
      const about = { apiVersion: apiVersionOf(kind), uid, kind: kind.apiKind ?? kind.kind, namespace, name };
      const event = { about, reason: 'ErrorsAfterChange', action: 'JudgeChange', note: noteOf(text) };
      this.pending.add(eventKey(event, `${object.kind} ${id}`), event);
    }
  }

  private subjectOf(key: string, { object }: ObjectStatus): EventDraft['about'] | null {
    const observed = this.options.source.observed(key);
    const kind = this.options.kinds.get(object.kind);
    if (observed === undefined || kind === undefined) return null;
    return {
      apiVersion: apiVersionOf(kind),
      uid: observed.uid,
      ...object,
      kind: kind.apiKind ?? kind.kind,
    };
  }

  private postpone(key: string, name: string, event: EventDraft): void {
    if (this.postponed.has(name)) return;
    const cancel = this.options.clock.timer(elsewhereMs, () => {
      this.postponed.delete(name);
      const status = this.options.source.observed(key)?.status ?? {};
      if (!hasAddresses(status)) this.pending.add(name, event);
    });
    this.postponed.set(name, cancel);
  }

  /** Reports each proxy that does not acknowledge with an Event on its Pod. */
  lookAtSessions(acks: AckState): void {
    this.proxies.look(acks);
  }

  drop(key: string): void {
    for (const name of this.byObject.get(key) ?? []) this.forget(name);
    this.byObject.delete(key);
  }

  attempt(key: string): Attempt {
    if (this.proxies.owns(key)) return this.proxies.attempt(key);
    const event = this.pending.find(key);
    return event === undefined ? nothing : { kind: 'write', run: () => this.create(key, event) };
  }

  private forget(key: string): void {
    this.postponed.get(key)?.();
    this.postponed.delete(key);
    this.pending.remove(key);
    this.writtenKeys.delete(key);
  }

  private async create(key: string, event: EventDraft): Promise<void> {
    const { client, instance, wallClock } = this.options;
    try {
      await client.request({
        method: 'POST',
        path: eventsPath(event.about.namespace),
        body: eventBody(key, event, { now: wallClock(), instance }),
      });
    } catch (error) {
      // An Event that the API server will never accept must not block the others in its namespace.
      if (isInvalid(error)) this.pending.remove(key);
      if (!isThere(error) && !isNowhere(error)) throw error;
    }
    this.pending.remove(key);
    this.remember(key);
  }

  private remember(key: string): void {
    this.writtenKeys.add(key);
    evictOldest(this.writtenKeys, maxRemembered);
  }
}

/** Findings that no condition shows, and rejections by proxies. */
function eventsOf(
  { conditions }: ObjectStatus,
  findings: readonly Diagnostic[],
  about: EventDraft['about'],
): EventDraft[] {
  const events = findingEvents(findings, about);
  const programmed = conditions.find(({ type }) => type === conditionTypes.programmed);
  if (programmed !== undefined && isRejection(programmed)) {
    // The count of rejecting proxies changes as acks arrive, and must not create another Event.
    const note = noteOf(programmed[rejectionText] ?? programmed.message);
    events.push({ about, reason: programmed.reason, action: 'Program', note });
  }
  return events.slice(0, maxPerObject);
}

const noRejection: ReadonlySet<Condition['reason']> = new Set([
  conditionReasons.noProxy,
  conditionReasons.unused,
  conditionReasons.refused,
  conditionReasons.pending,
]);

function isRejection({ status, reason }: Condition): boolean {
  return status === 'False' && !noRejection.has(reason);
}
