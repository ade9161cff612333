// Small files in memory, so that a popular one costs no system call. What a path led to is good for a fifth of a second.
// Then the next request looks it up again, while others still get what is there, and the bytes are read again only if the
// file has changed.

import { memoryBudget } from '#proxy/exchange/memory-budget.ts';
import type { HeaderList } from '#proxy/exchange/headers.ts';
import type { FolderSpelling } from './folder-redirect.ts';
import type { OpenFile } from './root-folder.ts';

/** A file as it was when it was opened. */
export interface FoundFile extends Omit<OpenFile, 'handle'> {
  readonly headers: HeaderList;
  /** Null unless it is the index of the folder that the path names. */
  readonly folder: FolderSpelling | null;
}

export interface KeptFile extends FoundFile {
  /** Null = it was dropped. */
  data: Buffer | null;
  usedAt: number;
}

interface KnownPath {
  readonly file: KeptFile;
  readonly checkedAt: number;
  checking: boolean;
}

export interface MemoryLimits {
  /** Bytes of all files. */
  readonly size: number;
  readonly fileSize: number;
  readonly ttlMs: number;
}

const freshMs = 200;
/** While one request looks up the path, for the others. */
const mostMs = 1000;
const mostPaths = 4096;
const longestPath = 1024;
/** What a file costs beside its bytes, about. */
const overhead = 1024;

/** Bytes of all FileServers of this thread. */
const thread = { bytes: 0 };

export class FileMemory {
  private readonly limits: MemoryLimits;
  private readonly now: () => number;
  /** By place and coding, the least recently used first. */
  private readonly files = new Map<string, KeptFile>();
  private readonly paths = new Map<string, KnownPath>();
  private bytes = 0;

  constructor(limits: MemoryLimits, now: () => number) {
    this.limits = limits;
    this.now = now;
  }

  /** Whether a file of that size may be kept. */
  takes(size: number): boolean {
    return size <= this.limits.fileSize && size + overhead <= this.limits.size;
  }

  /** What `path` has just led to. Null = the caller looks it up, and calls keep() or lose(). */
  recall(path: string): KeptFile | null {
    const known = this.paths.get(path);
    if (known === undefined || known.file.data === null) return null;
    const age = this.now() - known.checkedAt;
    if (age <= freshMs || (known.checking && age <= mostMs)) return known.file;
    known.checking = true;
    return null;
  }

  /** It leads nowhere, or to a file that is not kept. */
  lose(path: string): void {
    this.paths.delete(path);
  }

  /** The file, if it has not changed since. */
  find(key: string, version: string): KeptFile | null {
    const file = this.files.get(key);
    return file?.version === version ? file : null;
  }

  /** `path` has led to that file right now. */
  keep(path: string, key: string, file: KeptFile): void {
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
    if (path.length > longestPath) return;
    this.paths.delete(path);
    this.paths.set(path, { file, checkedAt: now, checking: false });
    if (this.paths.size > mostPaths) for (const oldest of this.paths.keys()) return void this.paths.delete(oldest);
  }

  clear(): void {
    for (const key of this.files.keys()) this.forget(key);
    this.paths.clear();
  }

  private forget(key: string): void {
    const file = this.files.get(key);
    this.drop(key);
    // Paths that still lead to it hold no bytes.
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
