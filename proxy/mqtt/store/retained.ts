// The retained messages of the memory store (MQTT 5.0, 3.3.1.3).

import { hasExpired, type Kept } from './kept.ts';
import { insert, NODE_BYTES, prune, type Node } from './level-tree.ts';
import type { Message, StoreLimits } from './store.ts';

/** Yields `undefined` for each node without a match, so that the caller can pause a long search. */
export type RetainedSearch = Generator<Kept | undefined, void>;

export class RetainedMessages {
  readonly #root: Node<Kept> = { children: undefined, value: undefined };
  readonly #expiring = new Set<Kept>();
  count = 0;
  bytes = 0;
  /** No message expires before this time. */
  nextExpiry = Infinity;

  /** A message that deletes, or replaces one that is no smaller, always fits. */
  fits({ message, bytes }: Kept, limits: StoreLimits): boolean {
    if (message.payload.length === 0) return true;
    const levels = message.topic.split('/');
    const old = this.#find(levels);
    if (old) return bytes <= old.bytes || this.bytes + bytes - old.bytes <= limits.maxRetainedBytes;
    return (
      this.count < limits.maxRetainedMessages &&
      this.bytes + bytes + levels.length * NODE_BYTES <= limits.maxRetainedBytes
    );
  }

  /** An empty payload deletes the topic's message. */
  set(kept: Kept): void {
    const { message } = kept;
    if (message.payload.length === 0) return this.#delete(message);
    const levels = message.topic.split('/');
    this.#forget(this.#find(levels));
    this.count++;
    this.bytes += kept.bytes + insert(this.#root, levels, kept) * NODE_BYTES;
    if (message.expiresAt === undefined) return;
    this.#expiring.add(kept);
    this.nextExpiry = Math.min(this.nextExpiry, message.expiresAt);
  }

  /** The search copies nothing, and messages may be set and deleted while it is under way. */
  search(filter: string): RetainedSearch {
    return walk(this.#root, filter.split('/'), 0);
  }

  dropExpired(now: number): void {
    if (now < this.nextExpiry) return;
    this.nextExpiry = Infinity;
    for (const { message } of this.#expiring) {
      if (hasExpired(message, now)) this.#delete(message);
      else this.nextExpiry = Math.min(this.nextExpiry, message.expiresAt ?? Infinity);
    }
  }

  #delete({ topic }: Message): void {
    const levels = topic.split('/');
    this.#forget(this.#find(levels));
    this.bytes -= prune(this.#root, levels, 0) * NODE_BYTES;
  }

  #forget(kept: Kept | undefined): void {
    if (!kept) return;
    this.count--;
    this.bytes -= kept.bytes;
    this.#expiring.delete(kept);
  }

  #find(levels: readonly string[]): Kept | undefined {
    let node: Node<Kept> | undefined = this.#root;
    for (const level of levels) node = node?.children?.get(level);
    return node?.value;
  }
}

function* walk(node: Node<Kept>, filter: readonly string[], depth: number): Generator<Kept | undefined, void> {
  const level = depth >= filter.length && filter.at(-1) === '#' ? '#' : filter[depth];
  yield level === undefined || level === '#' ? node.value : undefined;
  if (level === undefined || !node.children) return;
  if (level !== '+' && level !== '#') {
    const child = node.children.get(level);
    if (child) yield* walk(child, filter, depth + 1);
    return;
  }
  for (const [name, child] of node.children) {
    // A wildcard in the first level does not match a topic that begins with $ (4.7.2).
    if (depth > 0 || !name.startsWith('$')) yield* walk(child, filter, depth + 1);
  }
}
