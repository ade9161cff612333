// The file source, which reads objects from a manifest or a folder of them. It uses file system watches plus a slow
// full scan, because watches miss changes (network mounts, links that change elsewhere, too many folders).
//
//   watch ─▶ dirty places ─▶ quiet for 15 ms, 150 ms at most ─▶ read ─▶ table ─▶ events
//   every 5 s ─▶ what has another size or time ───────────────▶ ┘
//
// A file that has lost content or has disappeared may be about to be rewritten. Its missing content counts as removed
// only once the file has been unchanged for half a second.
//
// It validates no fields. Called by the operator's main.

import { lstatSync, watch, type FSWatcher } from 'node:fs';
import { lstat, realpath } from 'node:fs/promises';
import path from 'node:path';
import type { Kinds } from '#operator/resources/kind.ts';
import { addAll } from '#proxy/common/primitives/collections.ts';
import { endThread } from '#proxy/common/process/contain.ts';
import { aboutFile, FileTable, type EditValidator } from './file-table.ts';
import type { FindNeeded } from './kept-objects.ts';
import {
  isManifest,
  listFolder,
  readManifest,
  signatureOf,
  type FileProblem,
  type FolderListing,
  type SignedContents,
} from './manifest-folder.ts';
import type { ObjectEvent, ObjectSource } from './object-event.ts';

export interface FileSourceOptions {
  readonly kinds: Kinds;
  /** If absent, every readable edit is accepted. */
  readonly validateEdit?: EditValidator;
  /** If absent, a refused edit keeps no other object. */
  readonly findNeeded?: FindNeeded;
  /** Milliseconds between full scans. */
  readonly pollMs?: number;
  /** Milliseconds without a change before a file is read. */
  readonly quietMs?: number;
  /** Milliseconds for which a file that has lost content must stay unchanged before the loss is accepted. */
  readonly settledMs?: number;
}

export function fileSource(place: string, options: FileSourceOptions): ObjectSource {
  return new FileSource(path.resolve(place), options);
}

const maxQuietMs = 150;
/** Files read concurrently. */
const atOnce = 32;
/** A file that is written continuously is accepted after this many settle periods. */
const maxSettleRounds = 20;

type Listener = (events: readonly ObjectEvent[]) => void;

class FileSource implements ObjectSource {
  private readonly place: string;
  private readonly pollMs: number;
  private readonly quietMs: number;
  private readonly settledMs: number;
  private readonly stopped = new AbortController();
  private readonly table: FileTable;
  private readonly signatures = new Map<string, string>();
  private readonly unsettled = new Map<string, Unsettled>();
  private readonly watchers = new Map<string, FSWatcher>();
  private readonly problems = new Map<string, string>();
  private base: Base | null = null;
  /** The volume that the files were last read from. */
  private volume: number | null = null;
  private dirty = new Set<string>();
  private everything = false;
  /** When the next full scan is due. */
  private nextLook = 0;
  private wake: () => void = () => {};
  private running: Promise<void> = Promise.resolve();

  constructor(place: string, options: FileSourceOptions) {
    this.place = place;
    this.table = new FileTable(options.kinds, options.validateEdit, options.findNeeded);
    this.pollMs = options.pollMs ?? 5000;
    this.quietMs = options.quietMs ?? 15;
    this.settledMs = options.settledMs ?? 500;
  }

  async start(listener: Listener): Promise<void> {
    listener([...(await this.readEverything()), { type: 'synced' }]);
    this.running = this.run(listener).catch(endThread);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.stopped.abort();
    this.wake();
    for (const watcher of this.watchers.values()) watcher.close();
    this.watchers.clear();
    await this.running;
  }

  private async run(listener: Listener): Promise<void> {
    const { signal } = this.stopped;
    while (!signal.aborted) {
      await this.somethingToDo();
      if (signal.aborted) return;
      const events = this.everything ? await this.readEverything() : await this.readDirty();
      if (events.length > 0 && !signal.aborted) listener(events);
    }
  }

  /** Waits until a dirty file has stopped changing, or a full scan is due. */
  private async somethingToDo(): Promise<void> {
    if (this.dirty.size === 0 && !this.everything) {
      let next = this.nextLook;
      for (const { until } of this.unsettled.values()) next = Math.min(next, until);
      if (!(await this.woken(Math.max(0, next - performance.now())))) return this.markDue();
    }
    const started = performance.now();
    while (await this.woken(this.quietMs)) {
      if (this.stopped.signal.aborted || performance.now() - started > maxQuietMs) break;
    }
    this.markDue();
  }

  private markDue(): void {
    const now = performance.now();
    if (now >= this.nextLook) this.everything = true;
    for (const [place, { until }] of this.unsettled) if (now >= until) this.dirty.add(place);
  }

  /** Resolves with true if a watch fires within `ms`. */
  private async woken(ms: number): Promise<boolean> {
    if (this.stopped.signal.aborted) return true;
    const wakeUp = Promise.withResolvers<boolean>();
    const timer = setTimeout(() => wakeUp.resolve(false), ms);
    this.wake = () => wakeUp.resolve(true);
    const result = await wakeUp.promise;
    clearTimeout(timer);
    this.wake = () => {};
    return result;
  }

  private async readDirty(): Promise<ObjectEvent[]> {
    const places = [...this.dirty].toSorted();
    this.dirty = new Set();
    // If the folder or its volume is gone, its files do not count as removed; see below.
    const now = await findBase(this.place);
    if (this.base === null || now?.volume !== this.volume) return this.readEverything();
    return this.readFiles(this.base.folder, places);
  }

  private async readEverything(): Promise<ObjectEvent[]> {
    const started = performance.now();
    const { dirty } = this;
    this.everything = false;
    this.dirty = new Set();
    this.nextLook = started + this.pollMs;
    this.base = await findBase(this.place);
    if (this.base === null) {
      this.watchOnly([path.dirname(this.place)]);
      return this.lost('it does not exist or cannot be reached');
    }
    const { folder, file, volume } = this.base;
    const listing =
      file === null
        ? await listFolder(folder)
        : { files: [file], folders: [folder], unread: [], problems: new Map<string, FileProblem>() };
    // Scan again to find files created before their folder's watch started.
    if (this.watchOnly(listing.folders)) this.everything = true;
    if (listing.files.length === 0 && this.signatures.size > 0 && volume !== this.volume) {
      return this.lost(
        'it is empty and on a different volume than before; mount the volume, or restart if this is intended',
      );
    }
    this.volume = volume;
    const events = this.forget(listing);
    const changed: string[] = [];
    for (const one of listing.files) {
      const known = this.signatures.get(one);
      const due = known === undefined || (dirty.has(one) && this.unsettled.has(one));
      if (due || known !== (await signatureOf(path.join(folder, one)))) changed.push(one);
    }
    addAll(events, await this.readFiles(folder, changed));
    addAll(events, this.problemEvents(listing.problems));
    // Full scans take at most 5% of the time, however many files there are.
    const now = performance.now();
    this.nextLook = now + Math.max(this.pollMs, 20 * (now - started));
    return events;
  }

  /** A lost mount, or a deployment caught between two renames, must not take down everything that is served. */
  private lost(reason: string): ObjectEvent[] {
    // These files are read again when the folder is back.
    for (const place of this.unsettled.keys()) this.signatures.delete(place);
    this.unsettled.clear();
    const kept = this.signatures.size > 0 ? '; its previous objects are kept' : '';
    const problem: FileProblem = { code: 'FileUnreadable', message: `${reason}${kept}` };
    return this.problemEvents(new Map([[path.basename(this.place), problem]]));
  }

  private async readFiles(folder: string, places: readonly string[]): Promise<ObjectEvent[]> {
    const events: ObjectEvent[] = [];
    for (let from = 0; from < places.length && !this.stopped.signal.aborted; from += atOnce) {
      const some = places.slice(from, from + atOnce);
      const read = await Promise.all(some.map((place) => readManifest(folder, place)));
      // Deleted files come first, because another file may now define their objects.
      const inOrder = some
        .map((place, index) => ({ place, now: read[index] as SignedContents }))
        .toSorted((a, b) => Number(a.now.contents !== null) - Number(b.now.contents !== null));
      for (const { place, now } of inOrder) addAll(events, this.take(place, now));
    }
    return events;
  }

  private take(place: string, { signature, contents }: SignedContents): ObjectEvent[] {
    const now = performance.now();
    const known = this.unsettled.get(place);
    const latest = known?.latest ?? now + maxSettleRounds * this.settledMs;
    const until = known?.signature === signature ? known.until : Math.min(now + this.settledMs, latest);
    const events = this.table.update(place, contents, now >= until);
    if (contents === null) this.signatures.delete(place);
    else this.signatures.set(place, signature);
    if (this.table.waits(place)) this.unsettled.set(place, { signature, until, latest });
    else this.unsettled.delete(place);
    return events;
  }

  /** Removes the files that no longer exist. */
  private forget({ files, unread }: Pick<FolderListing, 'files' | 'unread'>): ObjectEvent[] {
    const present = new Set(files);
    const hidden = (place: string): boolean =>
      unread.some((folder) => folder === '' || place.startsWith(`${folder}${path.sep}`));
    const gone = [...this.table.places].filter((place) => !present.has(place) && !hidden(place));
    return gone.flatMap((place) => this.take(place, { signature: '', contents: null }));
  }

  /** Reports findings about paths that are not manifests. */
  private problemEvents(problems: ReadonlyMap<string, FileProblem>): ObjectEvent[] {
    const events: ObjectEvent[] = [];
    for (const place of this.problems.keys()) {
      if (problems.has(place)) continue;
      this.problems.delete(place);
      events.push({ type: 'diagnostics', place, diagnostics: [] });
    }
    for (const [place, problem] of problems) {
      if (this.problems.get(place) === problem.message) continue;
      this.problems.set(place, problem.message);
      events.push({ type: 'diagnostics', place, diagnostics: [aboutFile(place, problem)] });
    }
    return events;
  }

  /** Returns whether any folder is newly watched. */
  private watchOnly(folders: readonly string[]): boolean {
    const wanted = new Set(folders);
    for (const folder of this.watchers.keys()) if (!wanted.has(folder)) this.unwatch(folder);
    let more = false;
    for (const folder of wanted) {
      if (this.watchers.has(folder) || this.stopped.signal.aborted) continue;
      try {
        const watcher = watch(folder, (_event, name) => this.mark(folder, name));
        watcher.on('error', () => this.unwatch(folder));
        this.watchers.set(folder, watcher);
        more = true;
      } catch {
        // The number of watches is limited. Without one, the full scan finds the changes.
      }
    }
    return more;
  }

  private unwatch(folder: string): void {
    this.watchers.get(folder)?.close();
    this.watchers.delete(folder);
  }

  private mark(folder: string, name: string | null): void {
    const place = name === null ? null : this.dirtyPlace(folder, name);
    if (place === undefined) return;
    if (place === null) this.everything = true;
    else this.dirty.add(place);
    this.wake();
  }

  /** The manifest that an event affects; null if it may affect several, undefined if none. */
  private dirtyPlace(folder: string, name: string): string | null | undefined {
    if (this.base === null) return name === path.basename(this.place) ? null : undefined;
    if (this.base.file !== null) return name === this.base.file ? name : undefined;
    // Hidden names are ignored, except for the `..data` link of a mounted ConfigMap, which affects every file.
    if (name.startsWith('.')) return name.startsWith('..') ? null : undefined;
    const absolute = path.join(folder, name);
    const stat = lstatSync(absolute, { throwIfNoEntry: false });
    if (this.watchers.has(absolute) || stat?.isDirectory() === true) return null;
    if (isManifest(name)) return path.relative(this.base.folder, absolute);
    return stat?.isSymbolicLink() === true ? null : undefined;
  }
}

/** A file that has lost content. Times are from `performance.now()`. */
interface Unsettled {
  readonly signature: string;
  /** The time at which the shrunken file is accepted, unless it changes again before then. */
  readonly until: number;
  /** The time at which the file is accepted even if it keeps changing. */
  readonly latest: number;
}

interface Base {
  readonly folder: string;
  /** The file's name when the place is a single file. */
  readonly file: string | null;
  readonly volume: number;
}

async function findBase(place: string): Promise<Base | null> {
  try {
    const real = await realpath(place);
    const stat = await lstat(real);
    if (stat.isDirectory()) return { folder: real, file: null, volume: stat.dev };
    return { folder: path.dirname(real), file: path.basename(real), volume: stat.dev };
  } catch {
    return null; // the caller reports it as a finding and looks again later
  }
}
