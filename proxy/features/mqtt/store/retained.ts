// The retained messages of the memory store (MQTT 5.0, 3.3.1.3).

import { hasExpired, type SharedMessage } from './kept.ts';
import { LevelIndex } from './level-index.ts';
import { insert, NODE_BYTES, prune, type Node } from './level-tree.ts';
import type { Message, StoreLimits } from './store.ts';

/** Yields `undefined` for each node without a match, so that the caller can pause a long search. */
export type RetainedSearch = Generator<SharedMessage | undefined, void>;

export class RetainedMessages {
  readonly #root: Node<SharedMessage> = { children: undefined, value: undefined };
  readonly #index = new LevelIndex<Node<SharedMessage>>();
  readonly #expiring = new Set<SharedMessage>();
  count = 0;
  bytes = 0;
  /** No message expires before this time. */
  nextExpiry = Infinity;
  onChange: ((kept: SharedMessage, isRetained: boolean) => void) | undefined;

  /** A message that deletes, or that replaces a message of at least its size, always fits. */
  fits({ message, bytes }: SharedMessage, limits: StoreLimits): boolean {
    if (message.payload.length === 0) return true;
    const levels = message.topic.split('/');
    const old = this.#find(levels)?.value;
    if (old) return bytes <= old.bytes || this.bytes + bytes - old.bytes <= limits.maxRetainedBytes;
    return (
      this.count < limits.maxRetainedMessages &&
      this.bytes + bytes + levels.length * NODE_BYTES <= limits.maxRetainedBytes
    );
  }

  /** An empty payload deletes the topic's message. */
  set(kept: SharedMessage): void {
    const { message } = kept;
    if (message.payload.length === 0) return this.#delete(message);
    const levels = message.topic.split('/');
    const old = this.#find(levels)?.value;
    this.#forget(old);
    this.onChange?.(kept, true);
    this.count++;
    this.bytes += kept.bytes + insert(this.#root, levels, kept) * NODE_BYTES;
    const node = !old && this.#find(levels);
    if (node) this.#index.add(levels, node);
    if (message.expiresAt === undefined) return;
    this.#expiring.add(kept);
    this.nextExpiry = Math.min(this.nextExpiry, message.expiresAt);
  }

  /** The search copies nothing, and messages may be set and deleted while it is in progress. */
  *search(filter: string): RetainedSearch {
    const levels = filter.split('/');
    const listed = levels.includes('+') && this.#index.candidates(levels);
    if (listed) {
      // The tree is better if it has fewer nodes to visit than the index has candidates. A trial run determines that.
      const trial = walk(this.#root, levels, 0);
      for (let steps = 0; !trial.next().done; steps++) {
        if (steps === listed.size) return yield* matching(listed.lists, levels);
        yield undefined;
      }
    }
    yield* walk(this.#root, levels, 0);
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
    const node = this.#find(levels);
    if (node?.value) this.#index.delete(levels, node);
    this.#forget(node?.value);
    this.bytes -= prune(this.#root, levels, 0) * NODE_BYTES;
  }

  #forget(kept: SharedMessage | undefined): void {
    if (!kept) return;
    this.onChange?.(kept, false);
    this.count--;
    this.bytes -= kept.bytes;
    this.#expiring.delete(kept);
  }

  #find(levels: readonly string[]): Node<SharedMessage> | undefined {
    let node: Node<SharedMessage> | undefined = this.#root;
    for (const level of levels) node = node?.children?.get(level);
    return node;
  }
}

function* matching(lists: readonly Iterable<Node<SharedMessage>>[], filter: readonly string[]): RetainedSearch {
  for (const list of lists) {
    for (const { value } of list) yield value && matches(filter, value.message.topic) ? value : undefined;
  }
}

function matches(filter: readonly string[], topic: string): boolean {
  if (filter[0] === '+' && topic.startsWith('$')) return false;
  const levels = topic.split('/');
  const fits = filter.at(-1) === '#' ? levels.length >= filter.length - 1 : levels.length === filter.length;
  return fits && filter.every((level, at) => level === '+' || level === '#' || level === levels[at]);
}

function* walk(
  node: Node<SharedMessage>,
  filter: readonly string[],
  depth: number,
): Generator<SharedMessage | undefined, void> {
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
