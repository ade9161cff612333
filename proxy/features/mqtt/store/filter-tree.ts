// A map from topic filters to values that finds all filters matching a topic.
// Filters without wildcards are in a plain map, so most topics cost one look-up and no tree nodes.

import { insert, prune, type Node } from './level-tree.ts';

export class FilterTree<T extends object> {
  readonly #values = new Map<string, T>();
  readonly #root: Node<T> = { children: undefined, value: undefined };
  /** For estimates of memory. */
  nodes = 0;

  get(filter: string): T | undefined {
    return this.#values.get(filter);
  }

  set(filter: string, value: T): void {
    this.#values.set(filter, value);
    if (hasWildcard(filter)) this.nodes += insert(this.#root, filter.split('/'), value);
  }

  delete(filter: string): void {
    if (this.#values.delete(filter) && hasWildcard(filter)) this.nodes -= prune(this.#root, filter.split('/'), 0);
  }

  match(topic: string): T[] {
    const exact = this.#values.get(topic);
    const found = exact ? [exact] : [];
    if (this.#root.children) collect(this.#root, topic, 0, found);
    return found;
  }
}

function hasWildcard(filter: string): boolean {
  return filter.includes('+') || filter.endsWith('#');
}

/** `from` is where the next level of the topic begins. It is past the end when no level is left. */
function collect<T>(node: Node<T>, topic: string, from: number, found: T[]): void {
  const { children } = node;
  // A wildcard in the first level does not match a topic that begins with $ (4.7.2).
  const wildcards = from > 0 || !topic.startsWith('$');
  const rest = wildcards ? children?.get('#')?.value : undefined;
  if (rest) found.push(rest);
  if (from > topic.length) {
    if (node.value) found.push(node.value);
    return;
  }
  if (!children) return;
  const slash = topic.indexOf('/', from);
  const end = slash < 0 ? topic.length : slash;
  const named = children.get(topic.slice(from, end));
  if (named) collect(named, topic, end + 1, found);
  const any = wildcards ? children.get('+') : undefined;
  if (any) collect(any, topic, end + 1, found);
}
