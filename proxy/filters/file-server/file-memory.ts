// Caches small files in memory, so that a popular file costs no system call. A path lookup stays fresh for 200 ms. The
// next request then repeats the lookup while other requests still get the cached file. The content is only read again
// if the file has changed.

import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';
import type { FolderSpelling } from './folder-redirect.ts';
import type { OpenFile } from './root-folder.ts';

/** A file as it was when it was opened. */
export interface FoundFile extends Omit<OpenFile, 'handle'> {
  readonly headers: HeaderList;
  /** Null unless the file is the index of the folder that the path names. */
  readonly folder: FolderSpelling | null;
}

export interface KeptFile extends FoundFile {
  /** Null after eviction. */
  data: Buffer | null;
  usedAt: number;
}

interface KnownPath {
  readonly file: KeptFile;
  readonly checkedAt: number;
  checking: boolean;
}

export interface MemoryLimits {
  /** Total size of all files, in bytes. */
  readonly size: number;
  readonly fileSize: number;
  readonly ttlMs: number;
}

const freshMs = 200;
/** Maximum age of a lookup that other requests still use while one request refreshes it. */
const maxMs = 1000;
const maxPaths = 4096;
const maxPathLength = 1024;
/** Approximate memory per file in addition to its content. */
const overhead = 1024;

/** Bytes cached by all FileServers of this thread. */
const thread = { bytes: 0 };

export class FileMemory {
  readonly limits: MemoryLimits;
  private readonly now: () => number;
  /** By location and coding, least recently used first. */
  private readonly files = new Map<string, KeptFile>();
  private readonly paths = new Map<string, KnownPath>();
  private bytes = 0;

  constructor(limits: MemoryLimits, now: () => number) {
    this.limits = limits;
    this.now = now;
  }

  takes(size: number): boolean {
    return size <= this.limits.fileSize && size + overhead <= this.limits.size;
  }

  /** The file that `path` recently resolved to. If null, the caller looks it up and calls keep() or lose(). */
  recall(path: string): KeptFile | null {
    const known = this.paths.get(path);
    if (known === undefined || known.file.data === null) return null;
    const age = this.now() - known.checkedAt;
    if (age <= freshMs || (known.checking && age <= maxMs)) return known.file;
    known.checking = true;
    return null;
  }

  /** The path resolves to no file, or to a file that is not cached. */
  lose(path: string): void {
    this.paths.delete(path);
  }

  /** The cached file, if its version still matches. */
  find(key: string, version: string): KeptFile | null {
    const file = this.files.get(key);
    return file?.version === version ? file : null;
  }

  keep(path: string, key: string, file: KeptFile): void {
    this.store(key, file);
    if (path.length > maxPathLength) return;
    this.paths.delete(path);
    this.paths.set(path, { file, checkedAt: file.usedAt, checking: false });
    evictOldest(this.paths, maxPaths);
  }

  /** Adds a file that only find() returns, or marks it as used. */
  store(key: string, file: KeptFile): void {
    const now = this.now();
    file.usedAt = now;
    if (this.files.get(key) === file) this.drop(key);
    else this.forget(key);
    this.files.set(key, file);
    this.count(file.size + overhead);
    for (const [oldest, { usedAt }] of this.files) {
      const isLeft = this.bytes <= this.limits.size && thread.bytes <= memoryBudget.limit / 4;
      if (isLeft && usedAt > now - this.limits.ttlMs) break;
      this.forget(oldest);
    }
  }

  clear(): void {
    for (const key of this.files.keys()) this.forget(key);
    this.paths.clear();
  }

  private forget(key: string): void {
    const file = this.files.get(key);
    this.drop(key);
    // Paths that still refer to the file must not retain its content.
    if (file !== undefined) file.data = null;
  }

  private drop(key: string): void {
    const file = this.files.get(key);
    if (file === undefined) return;
    this.files.delete(key);
    this.count(-file.size - overhead);
  }

  private count(bytes: number): void {
    this.bytes += bytes;
    thread.bytes += bytes;
  }
}
