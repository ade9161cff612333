// Reads the files that filters refer to (`valueFrom: {file: …}`). Each becomes a `File` object owned by the referring
// object, emitted with it and again when the file changes. This works only with a folder of manifests, not in a
// cluster. A relative path stays inside the folder. An absolute one may be any file that the process can read, as in
// Easegress (`/etc/apache2/.htpasswd`).
//
//   inner source ──events──▶ new names? read them first ──▶ events with the files
//   watch of their folders, and a look every 5 s ──▶ what has another size or time ──▶ read

import { watch, type FSWatcher } from 'node:fs';
import { realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import type { Kinds } from '#operator/resources/kind.ts';
import { namedFileKey } from '#operator/resources/named-file.ts';
import { keyOf, type ObjectKey, type RawObject } from '#operator/resources/object.ts';
import { fileReferences } from '#operator/resources/references.ts';
import { isInside, readInside, signatureOf } from './manifest-folder.ts';
import type { ObjectEvent, ObjectSource } from './object-event.ts';

type Listener = (events: readonly ObjectEvent[]) => void;

const pollMs = 5000;
/** Milliseconds without a change before a file is read. */
const quietMs = 20;
/** Milliseconds for which a shortened or deleted file must stay that way, because it may be about to be rewritten. */
const settledMs = 500;

export function withNamedFiles(inner: ObjectSource, place: string, kinds: Kinds): ObjectSource {
  return new NamingSource(inner, path.resolve(place), kinds);
}

/** The one-shot variant, for objects that were read from `place` and whose locations begin with it. */
export async function readNamedFiles(
  events: readonly ObjectEvent[],
  place: string,
  kinds: Kinds,
): Promise<ObjectEvent[]> {
  const { root, isFolder } = await rootOf(place);
  const typed = isFolder ? place : path.dirname(place);
  const tell = async (owner: RawObject, file: string): Promise<ObjectEvent[]> => {
    const absolute = path.resolve(root, path.relative(typed, folderOf(owner)), file);
    const { value } = leaves(root, file, absolute) ? outside : await readNamed(root, absolute);
    return [noManifest(path.join(typed, path.relative(root, absolute))), told(keyOf(owner), file, value)];
  };
  const read = events.flatMap((event) =>
    event.type === 'upsert' ? fileReferences(event.object, kinds).map((file) => tell(event.object, file)) : [],
  );
  return (await Promise.all(read)).flat();
}

/** Follows links in `place` itself, as the file source does. */
async function rootOf(place: string): Promise<{ readonly root: string; readonly isFolder: boolean }> {
  const real = await realpath(place).catch(() => path.resolve(place));
  const isFolder = await stat(real).then(
    (found) => found.isDirectory(),
    () => true,
  );
  return { root: isFolder ? real : path.dirname(real), isFolder };
}

/** The folder of the object's manifest, from a location such as `folder/web.yaml:12`. */
function folderOf({ location }: RawObject): string {
  return path.dirname(location.replace(/:\d+$/, ''));
}

interface NamedFile {
  readonly absolute: string;
  /** The objects that refer to the file, and the path that each uses. */
  readonly names: Map<string, { readonly owner: string; readonly file: string }>;
  signature: string;
  size: number;
  value: FileValue;
  /** A new version, and when it is accepted if it stays unchanged. */
  next: { readonly signature: string; readonly at: number } | null;
}

/** The `spec` of an emitted File object (resources/named-file.ts). */
type FileValue = { readonly data: string; readonly path: string } | { readonly fault: string; readonly remedy: string };

class NamingSource implements ObjectSource {
  private readonly inner: ObjectSource;
  private readonly place: string;
  private readonly files = new Map<string, NamedFile>();
  private readonly byOwner = new Map<string, ReadonlyMap<string, string>>();
  private readonly watchers = new Map<string, FSWatcher>();
  private readonly ended = new AbortController();
  private listener: Listener = () => {};
  private root = '';
  /** Batches are emitted in order, so one that waits for a file holds back the later ones. */
  private waiting = 0;
  private turn: Promise<void> = Promise.resolve();
  private timer: NodeJS.Timeout | null = null;
  private due = 0;
  private readonly kinds: Kinds;

  constructor(inner: ObjectSource, place: string, kinds: Kinds) {
    this.kinds = kinds;
    this.inner = inner;
    this.place = place;
  }

  async start(listener: Listener): Promise<void> {
    this.listener = listener;
    this.root = (await rootOf(this.place)).root;
    await this.inner.start((events) => this.take(events));
    await this.turn;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.ended.abort();
    if (this.timer !== null) clearTimeout(this.timer);
    for (const watcher of this.watchers.values()) watcher.close();
    await this.inner[Symbol.asyncDispose]();
    await this.turn;
  }

  private take(events: readonly ObjectEvent[]): void {
    const names = events.some(
      (event) =>
        (event.type === 'upsert' && fileReferences(event.object, this.kinds).length > 0) ||
        (event.type === 'delete' && this.byOwner.has(keyOf(event.key))),
    );
    const forgets = events.some((event) => event.type === 'upsert' && this.byOwner.has(keyOf(event.object)));
    if (this.waiting === 0 && !names && !forgets) this.tell(this.ofManifests(events));
    else this.inTurn(async () => this.tell([...(await this.follow(events)), ...this.ofManifests(events)]));
  }

  /** A referenced file, such as a JSON file with keys, must not be reported as a manifest without `kind`. */
  private ofManifests(events: readonly ObjectEvent[]): readonly ObjectEvent[] {
    return events.filter((event) => event.type !== 'diagnostics' || !this.isNamed(event.place));
  }

  private isNamed(place: string): boolean {
    return this.files.has(path.resolve(this.root, place));
  }

  private inTurn(work: () => Promise<void>): void {
    this.waiting++;
    this.turn = this.turn.then(async () => {
      if (!this.ended.signal.aborted) await work();
      this.waiting--;
    });
  }

  private tell(events: readonly ObjectEvent[]): void {
    if (events.length > 0 && !this.ended.signal.aborted) this.listener(events);
  }

  /** Updates the files that these objects refer to now, and those that they referred to before. */
  private async follow(events: readonly ObjectEvent[]): Promise<ObjectEvent[]> {
    const files: ObjectEvent[] = [];
    for (const event of events) {
      if (event.type !== 'upsert' && event.type !== 'delete') continue;
      const owner = keyOf(event.type === 'upsert' ? event.object : event.key);
      const before = this.byOwner.get(owner) ?? noNames;
      const after = new Map<string, string>();
      if (event.type === 'upsert') {
        const folder = path.resolve(this.root, folderOf(event.object));
        for (const file of fileReferences(event.object, this.kinds)) after.set(file, path.resolve(folder, file));
      }
      if (after.size === 0) this.byOwner.delete(owner);
      else this.byOwner.set(owner, after);
      for (const [file, absolute] of before) {
        if (after.get(file) === absolute) continue;
        this.release(absolute, `${owner} ${file}`);
        if (!after.has(file)) files.push({ type: 'delete', key: namedFileKey(owner, file) });
      }
      for (const [file, absolute] of after) {
        if (before.get(file) === absolute) continue;
        if (leaves(this.root, file, absolute)) {
          files.push(told(owner, file, outside.value));
          continue;
        }
        if (!this.files.has(absolute)) files.push(noManifest(path.relative(this.root, absolute)));
        const named = this.files.get(absolute) ?? (await this.open(absolute));
        named.names.set(`${owner} ${file}`, { owner, file });
        files.push(told(owner, file, named.value));
      }
    }
    return files;
  }

  private async open(absolute: string): Promise<NamedFile> {
    // Watch before reading, so that no change is missed in between.
    this.watch(path.dirname(absolute));
    const named = { absolute, names: new Map(), next: null, ...(await readNamed(this.root, absolute)) };
    this.files.set(absolute, named);
    this.lookIn(pollMs);
    return named;
  }

  private release(absolute: string, name: string): void {
    const named = this.files.get(absolute);
    named?.names.delete(name);
    if (named === undefined || named.names.size > 0) return;
    this.files.delete(absolute);
    const folder = path.dirname(absolute);
    if ([...this.files.keys()].some((other) => path.dirname(other) === folder)) return;
    this.watchers.get(folder)?.close();
    this.watchers.delete(folder);
  }

  private watch(folder: string): void {
    if (this.watchers.has(folder)) return;
    try {
      const watcher = watch(folder, () => this.lookIn(quietMs));
      watcher.on('error', () => {
        watcher.close();
        this.watchers.delete(folder);
      });
      this.watchers.set(folder, watcher);
    } catch {
      // The folder is missing, or there are too many watches. Polling finds the changes.
    }
  }

  /** A pending check is never postponed, even if the folder changes constantly. */
  private lookIn(ms: number): void {
    const due = performance.now() + ms;
    if (this.ended.signal.aborted || (this.timer !== null && this.due <= due)) return;
    if (this.timer !== null) clearTimeout(this.timer);
    this.due = due;
    this.timer = setTimeout(() => {
      this.timer = null;
      this.inTurn(() => this.look());
    }, ms);
  }

  private async look(): Promise<void> {
    const events: ObjectEvent[] = [];
    for (const named of this.files.values()) {
      this.watch(path.dirname(named.absolute));
      if (!(await this.isSettled(named))) continue;
      Object.assign(named, await readNamed(this.root, named.absolute));
      for (const { owner, file } of named.names.values()) events.push(told(owner, file, named.value));
    }
    this.tell(events);
    if (this.files.size > 0) this.lookIn(pollMs);
  }

  /** Whether the file has a new version that is no longer being written. */
  private async isSettled(named: NamedFile): Promise<boolean> {
    const signature = await signatureOf(named.absolute);
    const now = performance.now();
    if (signature === named.signature) {
      named.next = null;
    } else if (named.next?.signature !== signature) {
      const { size } = await stat(named.absolute).catch(() => ({ size: 0 }));
      const wait = size < named.size ? settledMs : quietMs;
      named.next = { signature, at: now + wait };
      this.lookIn(wait);
    } else if (now >= named.next.at) {
      return true;
    } else {
      this.lookIn(named.next.at - now);
    }
    return false;
  }
}

const noNames: ReadonlyMap<string, string> = new Map();

const outside = {
  value: { fault: 'is not in the folder of manifests', remedy: 'move it there, or use its absolute path' },
};

/** Whether a relative path leads out of the folder. */
function leaves(root: string, file: string, absolute: string): boolean {
  return !path.isAbsolute(file) && !isInside(root, absolute);
}

async function readNamed(root: string, absolute: string): Promise<Pick<NamedFile, 'signature' | 'size' | 'value'>> {
  const unread = (signature: string, fault: string, remedy: string) => ({
    signature,
    size: 0,
    value: { fault, remedy },
  });
  const from = isInside(root, absolute) ? root : path.parse(absolute).root;
  const { signature, contents } = await readInside(from, path.relative(from, absolute));
  if (contents === null) return unread(signature, 'does not exist', 'create it or correct the path');
  if (!Buffer.isBuffer(contents)) return unread(signature, 'cannot be read', contents.message);
  return { signature, size: contents.length, value: { data: contents.toString('base64'), path: absolute } };
}

/** Clears the findings that the file got as a manifest. */
function noManifest(place: string): ObjectEvent {
  return { type: 'diagnostics', place, diagnostics: [] };
}

function told(owner: string, file: string, spec: FileValue): ObjectEvent {
  return fileEvent(namedFileKey(owner, file), spec);
}

export function fileEvent(key: ObjectKey, spec: RawObject['spec']): ObjectEvent {
  const rest = { createdAt: '', generation: 0, labels: {}, annotations: {}, location: '', imported: false };
  return { type: 'upsert', object: { ...key, spec, ...rest } };
}
