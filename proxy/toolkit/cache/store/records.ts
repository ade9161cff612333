// What the store holds. Each URL has a directory, and the keys of its responses start with the ID of that directory. Removing
// the directory therefore invalidates all variants at once.

import type { Handle } from './ring.ts';

export interface CacheDirectory {
  readonly key: string;
  readonly id: string;
  /** Request headers that select a variant, in lower case and sorted. */
  readonly vary: readonly string[];
  readonly writtenAt: number;
}

/** In milliseconds; points in time are on the monotonic clock of the process. */
export interface Freshness {
  /** When the age of the response was 0. */
  readonly generatedAt: number;
  readonly expiresAt: number;
  readonly staleWhileRevalidate: number;
  readonly staleIfError: number;
  /** Even a client that accepts stale responses does not get this one. */
  readonly mustRevalidate: boolean;
}

export interface StoredResponse extends Freshness {
  readonly key: string;
  /** The pipeline unit. Purges select by it, by `url` and by `tags`. */
  readonly unit: string;
  /** Host and target. */
  readonly url: string;
  readonly tags: readonly string[];
  /** The server allows it for all users, with `public` or `s-maxage`. */
  readonly isPublic: boolean;
  readonly status: number;
  readonly reason: string;
  readonly names: string[];
  readonly values: string[];
  /** As in HeaderList. */
  readonly checked: number;
}

/** A thread's own copy of a record. */
export interface Entry<T = StoredResponse> extends Handle {
  readonly record: T;
  readonly body: Buffer;
}
