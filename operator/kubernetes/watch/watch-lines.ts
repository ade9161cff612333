// Parses the lines of a watch: one JSON object each, `{type, object}`. It splits the bytes and checks the envelope; the
// caller validates the object. An unreadable line throws: its event is lost, so the caller must relist.

import { parseObjects } from '#operator/resources/pipeline/long-numbers.ts';
import { AnswerError, ApiError } from '../client/client.ts';

/** The data could not be parsed, so a relist is needed. */
export class MalformedError extends AnswerError {}

export interface WatchLine {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK';
  readonly object: ApiObject;
}

/** The fields common to all Kubernetes objects. */
export interface ApiObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly resourceVersion: string;
    readonly [field: string]: unknown;
  };
  readonly [field: string]: unknown;
}

/** etcd accepts objects of up to 1.5 MiB by default. */
const maxLineLength = 16 * 1024 * 1024;

export class WatchLines {
  private pending: Buffer[] = [];
  private length = 0;

  take(chunk: Buffer): WatchLine[] {
    const lines: WatchLine[] = [];
    let start = 0;
    for (let end = chunk.indexOf(10); end !== -1; end = chunk.indexOf(10, start)) {
      this.pending.push(chunk.subarray(start, end));
      const text = Buffer.concat(this.pending).toString('utf8').trim();
      this.pending = [];
      this.length = 0;
      start = end + 1;
      if (text !== '') lines.push(readLine(text));
    }
    if (start === chunk.length) return lines;
    // Copy the chunk, because it may be a small slice of a large buffer that would otherwise stay in memory.
    this.pending.push(Buffer.from(chunk.subarray(start)));
    this.length += chunk.length - start;
    if (this.length > maxLineLength) throw new MalformedError('a line of the watch is too long');
    return lines;
  }
}

function readLine(text: string): WatchLine {
  let line: { type?: unknown; object?: unknown };
  try {
    line = parseObjects(text) as typeof line;
  } catch (error) {
    throw new MalformedError('a line of the watch is not JSON', { cause: error });
  }
  const { type, object } = line;
  if (typeof object !== 'object' || object === null) throw new MalformedError('an event of the watch has no object');
  if (type === 'ERROR') {
    const { code } = object as { code?: unknown };
    throw new ApiError(typeof code === 'number' ? code : 0, object);
  }
  if (type !== 'ADDED' && type !== 'MODIFIED' && type !== 'DELETED' && type !== 'BOOKMARK') {
    throw new MalformedError(`an event of the watch is of type ${JSON.stringify(type)?.slice(0, 40)}`);
  }
  return { type, object: type === 'BOOKMARK' ? readBookmark(object) : readApiObject(object) };
}

export function readApiObject(value: unknown): ApiObject {
  const metadata = (value as { metadata?: Readonly<Record<string, unknown>> } | null)?.metadata;
  if (typeof metadata?.['name'] !== 'string' || metadata['name'] === '')
    throw new MalformedError('an object has no name');
  if (typeof metadata['resourceVersion'] !== 'string') throw new MalformedError('an object has no resourceVersion');
  return value as ApiObject;
}

/** A bookmark has a version and no name. */
function readBookmark(value: object): ApiObject {
  const { metadata } = value as { metadata?: { resourceVersion?: unknown } };
  if (typeof metadata?.resourceVersion !== 'string') throw new MalformedError('a bookmark has no resourceVersion');
  return { metadata: { name: '', resourceVersion: metadata.resourceVersion } };
}

export interface Page {
  readonly items: readonly unknown[];
  readonly version: string;
  /** `` on the last page. */
  readonly next: string;
}

export function readPage(value: unknown): Page {
  const { items, metadata } = (value ?? {}) as { items?: unknown; metadata?: Readonly<Record<string, unknown>> };
  const version = metadata?.['resourceVersion'];
  const next = metadata?.['continue'] ?? '';
  // Some empty lists have null for their items.
  if ((!Array.isArray(items) && items !== null) || typeof version !== 'string' || typeof next !== 'string') {
    throw new MalformedError('the response is not a list');
  }
  return { items: items ?? [], version, next };
}
