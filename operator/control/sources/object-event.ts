// The events from a source to the store. They are level-triggered: an event only describes an object's current state.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { type ObjectKey, parseKey, type RawObject } from '#operator/resources/object.ts';

export type ObjectEvent =
  | { type: 'upsert'; object: RawObject }
  | { type: 'delete'; key: ObjectKey }
  /** While a namespace is being deleted, its objects count as deleted, except those of `keptKinds`. */
  | { type: 'namespace'; name: string; terminating: boolean; keptKinds?: ReadonlySet<string> }
  /** The initial sync is complete. Sent exactly once. */
  | { type: 'synced' }
  /**
   * Findings about input that is not an object. They replace all earlier findings for that file. With `isData`,
   * nothing in the file looks like a manifest of ours.
   */
  | { type: 'diagnostics'; place: string; diagnostics: readonly Diagnostic[]; isData?: true };

/** The object that an event changes or deletes. Null for all other events. */
export function subjectOf(event: ObjectEvent): ObjectKey | null {
  return event.type === 'upsert' ? event.object : event.type === 'delete' ? event.key : null;
}

/** The event for an object's current state. Null stands for its absence. */
export function eventOf(key: string, object: RawObject | null): ObjectEvent {
  return object === null ? { type: 'delete', key: parseKey(key) } : { type: 'upsert', object };
}

export interface ObjectSource extends AsyncDisposable {
  /** Starts emitting events, one call per batch. Resolves after `synced` was emitted. */
  start(listener: (events: readonly ObjectEvent[]) => void): Promise<void>;
}
