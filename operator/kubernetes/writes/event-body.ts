// The content and name of an Event. The name is derived from the content, so the Event is created only once, even
// across leader changes and restarts.

import type { EventsV1Event } from '@kubernetes/client-node';
import { ApiError } from '../client/client.ts';
import type { ObjectKey } from '#operator/resources/object.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import type { Json } from '../json.ts';

/** An Event's content, without its time. */
export interface EventDraft {
  readonly about: { readonly apiVersion: string; readonly uid: string } & ObjectKey;
  readonly reason: string;
  readonly action: string;
  readonly note: string;
  /** Default: Warning. */
  readonly type?: 'Normal';
}

export const eventPrefix = 'Event/';
/** In bytes. The API server accepts 1024. */
const maxNoteBytes = 1_000;

export function eventsPath(namespace: string): string {
  return `/apis/events.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/events`;
}

/** `now`: milliseconds since 1970. */
export function eventBody(
  key: string,
  event: EventDraft,
  { now, instance }: { now: number; instance: string },
): Mapping {
  return {
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata: { name: eventName(key), namespace: event.about.namespace },
    eventTime: microTime(now),
    reportingController: 'easegress.megaease.com/operator',
    reportingInstance: instance.slice(0, 128),
    type: event.type ?? 'Warning',
    regarding: event.about,
    reason: event.reason,
    action: event.action,
    note: event.note,
  } satisfies Json<EventsV1Event>;
}

/** `said` distinguishes this Event from others and defaults to its note. Names have at most 253 characters. */
export function eventKey({ about, reason, note }: EventDraft, said = note): string {
  const digest = sha256(JSON.stringify([about.uid, reason, said])).toString('hex', 0, 8);
  return `${eventPrefix}${about.namespace}/${about.name.slice(0, 200).replace(/[^a-z0-9]+$/, '')}.${digest}`;
}

export function eventName(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}

export function microTime(now: number): string {
  return new Date(now).toISOString().replace('Z', '000Z');
}

export function noteOf(text: string): string {
  if (Buffer.byteLength(text) <= maxNoteBytes) return text;
  // Truncating in the middle of a character leaves a replacement character at the end.
  return `${Buffer.from(text)
    .subarray(0, maxNoteBytes)
    .toString('utf8')
    .replace(/\uFFFD+$/, '')}…`;
}

export function isThere(error: unknown): boolean {
  return error instanceof ApiError && error.reason === 'AlreadyExists';
}

/** Whether the namespace is terminating or has been deleted. */
export function isNowhere(error: unknown): boolean {
  if (!(error instanceof ApiError)) return false;
  return error.status === 404 || (error.status === 403 && error.message.includes('being terminated'));
}

export function isInvalid(error: unknown): boolean {
  return error instanceof ApiError && (error.status === 400 || error.status === 422);
}
