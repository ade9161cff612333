export interface Node<T> {
  children: Map<string, Node<T>> | undefined;
  value: T | undefined;
}

/** The estimated memory of a node, with its share of the maps. */
export const NODE_BYTES = 200;

/** Sets the value at the path. Returns the number of new nodes. */
export function insert<T>(root: Node<T>, levels: readonly string[], value: T): number {
  let added = 0;
  let node = root;
  for (const level of levels) {
    node.children ??= new Map();
    let child = node.children.get(level);
    if (!child) {
      child = { children: undefined, value: undefined };
      node.children.set(level, child);
      added++;
    }
    node = child;
  }
  node.value = value;
  return added;
}

/** Removes the value at the path, and the nodes that are then empty. Returns their number. */
export function prune<T>(node: Node<T>, levels: readonly string[], at: number): number {
  const level = levels[at];
  if (level === undefined) {
    node.value = undefined;
    return 0;
  }
  const child = node.children?.get(level);
  if (!child) return 0;
  const removed = prune(child, levels, at + 1);
  if (child.value || child.children) return removed;
  node.children?.delete(level);
  if (node.children?.size === 0) node.children = undefined;
  return removed + 1;
}
