// The Secrets and ConfigMaps that other objects refer to. A metadata watch reports their versions, and each version that a
// snapshot needs is read (snapshots.ts). Whether a reference is allowed is checked elsewhere.
//
// The store gets the content of the version that has applied. If that content is missing, it gets one of these:
//
//   outdated   the former content, for a limited time. It only serves what is unchanged
//   unread     the version without content, which closes the routes that need it

import { ObjectReads, type ReadDeps } from '#operator/kubernetes/watch/object-reads.ts';
import { noMetadata, parseKey, type RawObject } from '#operator/resources/object.ts';
import { eventOf, type ObjectEvent } from '../object-event.ts';

export interface ReferencedDeps extends ReadDeps {
  /** The version according to the watch, or `` if its list lacks the object. */
  readonly listedVersion: (key: string) => string;
  /** Called for the first of a series of failed reads. */
  readonly failed: (key: string, error: unknown) => void;
}

interface ReferencedListener {
  /** The version belongs to the changes that are being gathered. */
  readonly onVersion: (key: string, version: Version) => void;
  /** A read has ended, or a time of `deadlineMs` has passed. */
  readonly onProgress: (key: string) => void;
}

export interface Version {
  /** The resourceVersion, or `` while the object does not exist. */
  readonly id: string;
  /** Undefined until it is read. Null if the object does not exist. */
  content: RawObject | null | undefined;
  /** A snapshot has applied without the content, so no other waits for it. */
  isOverdue: boolean;
}

interface Entry {
  /** The number of references, by applied and by waiting objects. */
  references: number;
  /** Oldest first: the version that has applied, if there is one, and those that wait. */
  versions: Version[];
  /** What the store has. */
  stored: RawObject | null;
  /** Former content may not be used, and the initial sync does not wait. Ends when the applied version is read. */
  isGivenUp: boolean;
  cancelFailing: (() => void) | null;
  cancelOutdated: (() => void) | null;
}

/** Milliseconds until an object that cannot be read counts as unread. */
export const deadlineMs = {
  /** From the first failure, for an object without former content. Only the initial sync waits for this. */
  neverRead: 3_000,
  /** From the first failure. Even a new label causes a read, and a busy API server must not close routes for that. */
  failing: 30_000,
  /** However long the queue of reads is, because the change may have revoked a credential. */
  changed: 120_000,
} as const;

export class ReferencedObjects implements Disposable {
  private readonly deps: ReferencedDeps;
  private readonly listener: ReferencedListener;
  private readonly entries = new Map<string, Entry>();
  private readonly reads: ObjectReads;
  /** The objects whose first read has neither ended nor been given up. */
  readonly untried = new Set<string>();

  constructor(deps: ReferencedDeps, listener: ReferencedListener) {
    this.deps = deps;
    this.listener = listener;
    this.reads = new ObjectReads(deps, {
      onRead: (key, object, isOvertaken) => this.read(key, object, isOvertaken),
      onFailure: (key, error) => this.failed(key, error),
    });
  }

  get keys(): string[] {
    return [...this.entries.keys()];
  }

  get unread(): string[] {
    return this.keys.filter((key) => this.entries.get(key)?.stored?.unread === true);
  }

  isOutdated(key: string): boolean {
    return this.entries.get(key)?.stored?.outdated === true;
  }

  retain(key: string): void {
    const entry = this.entries.getOrInsertComputed(key, () => ({
      references: 0,
      versions: [],
      stored: null,
      isGivenUp: false,
      cancelFailing: null,
      cancelOutdated: null,
    }));
    if (++entry.references > 1) return;
    this.untried.add(key);
    this.addVersion(key, entry, this.deps.listedVersion(key), undefined);
    this.reads.want(key);
  }

  /** Returns whether that was the last reference. Call publish() first if the store has the object. */
  release(key: string): boolean {
    const entry = this.entries.get(key);
    if (entry === undefined || --entry.references > 0) return false;
    this.entries.delete(key);
    this.stopReading(key, entry);
    entry.cancelOutdated?.();
    return true;
  }

  /** Takes a version that the watch reports, or `` for a deletion. */
  changed(key: string, id: string): void {
    const entry = this.entries.get(key);
    if (entry === undefined || (id !== '' && entry.versions.at(-1)?.id === id)) return;
    this.addVersion(key, entry, id, id === '' ? null : undefined);
    if (id === '') this.stopReading(key, entry);
    else this.reads.want(key);
  }

  hurry(key: string): void {
    this.reads.hurry(key);
  }

  /** Frees a version of a Secret or ConfigMap that no snapshot will apply, because a newer version has taken its place. */
  drop(key: string, version: Version): void {
    const entry = this.entries.get(key);
    if (entry !== undefined) entry.versions = entry.versions.filter((each) => each !== version);
  }

  /** Gives the store the `applied` version, or takes the object away for null. Returns null if nothing changes. */
  publish(key: string, applied: Version | null): ObjectEvent | null {
    const entry = this.entries.get(key);
    if (entry === undefined) return null;
    const object = applied && storedForm(key, entry, applied);
    if (applied?.content !== undefined) entry.isGivenUp = false;
    if (object === entry.stored) return null;
    entry.stored = object;
    entry.cancelOutdated?.();
    entry.cancelOutdated = object?.outdated ? this.giveUpAfter(deadlineMs.changed, key, entry) : null;
    return eventOf(key, object);
  }

  [Symbol.dispose](): void {
    this.reads[Symbol.dispose]();
    for (const [key, entry] of this.entries) {
      this.stopReading(key, entry);
      entry.cancelOutdated?.();
    }
  }

  private addVersion(key: string, entry: Entry, id: string, content: Version['content']): void {
    const version = { id, content, isOverdue: false };
    entry.versions.push(version);
    this.listener.onVersion(key, version);
  }

  private read(key: string, object: RawObject | null, isOvertaken: boolean): void {
    const entry = this.entries.get(key);
    if (entry === undefined) return;
    this.stopReading(key, entry);
    const id = object?.version ?? '';
    // An object may be absent before its creation and after its deletion, so only the newest version can match a 404.
    const candidates = id === '' ? entry.versions.slice(-1) : entry.versions;
    const version = candidates.findLast((each) => each.id === id);
    if (version !== undefined) version.content = object;
    // The read is ahead of the watch.
    if (!isOvertaken && version !== entry.versions.at(-1)) this.addVersion(key, entry, id, object);
    if (entry.versions.at(-1)?.content === undefined) this.reads.want(key);
    this.listener.onProgress(key);
  }

  private failed(key: string, error: unknown): void {
    const entry = this.entries.get(key);
    if (entry === undefined) return;
    entry.cancelFailing = this.giveUpAfter(deadlineMs[this.untried.has(key) ? 'neverRead' : 'failing'], key, entry);
    this.deps.failed(key, error);
  }

  private giveUpAfter(ms: number, key: string, entry: Entry): () => void {
    return this.deps.clock.timer(ms, () => {
      entry.isGivenUp = true;
      this.untried.delete(key);
      this.listener.onProgress(key);
    });
  }

  private stopReading(key: string, entry: Entry): void {
    this.reads.cancel(key);
    this.untried.delete(key);
    entry.cancelFailing?.();
    entry.cancelFailing = null;
  }
}

function storedForm(key: string, { stored, isGivenUp }: Entry, { id, content }: Version): RawObject | null {
  if (content !== undefined) return content;
  if (id === '') return null;
  if (stored?.unread === true && stored.version === id) return stored;
  if (stored === null || stored.unread === true || isGivenUp)
    return { ...parseKey(key), ...noMetadata, spec: {}, version: id, unread: true };
  return stored.outdated === true ? stored : { ...stored, outdated: true };
}
