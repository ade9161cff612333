// The events from a source to the store. They are level-triggered: an event only describes an object's current state.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { ObjectKey, RawObject } from '#operator/resources/object.ts';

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

/** A version of an object that the source holds back. */
export interface ObjectWait {
  readonly object: RawObject;
  /** The keys of the changed Secrets and ConfigMaps that it waits for. Empty for a removal that waits for other objects. */
  readonly inputs: readonly string[];
}

export interface ObjectSource extends AsyncDisposable {
  /** The objects that are held back, by object key. Only a cluster's source holds objects back. */
  readonly waits?: ReadonlyMap<string, ObjectWait> | undefined;
  /** The source calls this function, if it is set, with the key of each entry of `waits` that has changed. */
  onWait?: ((key: string) => void) | undefined;
  /** A wrapper that delays this source's events calls this method once it has passed those events to the store. */
  stored?(events: readonly ObjectEvent[]): void;
  /** Starts emitting events, one call per batch. Resolves after `synced` was emitted. */
  start(listener: (events: readonly ObjectEvent[]) => void): Promise<void>;
}
