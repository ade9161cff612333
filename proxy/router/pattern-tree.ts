// A tree of a rule's patterns that share a static prefix (RadixTree semantics). Each node tries static text, then
// expressions, then parameters, then the wildcard, and backtracks if a subtree rejects the request. The end of a
// capture is unambiguous, so a search visits each node at most once.

import type { Segment } from './pattern.ts';

/** Checks the remaining conditions of a path whose pattern matched. */
export interface Acceptor<E> {
  accepts(entry: E): boolean;
}

interface Capture<E> {
  readonly source: string;
  readonly tail: string;
  readonly segment: Extract<Segment, { kind: 'param' }>;
  readonly node: PatternNode<E>;
}

class PatternNode<E> {
  label = '';
  statics: Map<number, PatternNode<E>> | null = null;
  regexps: Capture<E>[] = [];
  params: Capture<E>[] = [];
  /** Paths that end at this node, in order. */
  leaves: E[] | null = null;
  wildcards: E[] | null = null;
}

export class PatternTree<E> {
  private readonly root = new PatternNode<E>();
  /** Values captured on the way to the current node. */
  private readonly stack: string[] = [];

  add(segments: readonly Segment[], entry: E): void {
    let node = this.root;
    for (const segment of segments) {
      if (segment.kind === 'wildcard') {
        node.wildcards ??= [];
        node.wildcards.push(entry);
        return;
      }
      node = segment.kind === 'static' ? addStatic(node, segment.text) : addCapture(node, segment);
    }
    node.leaves ??= [];
    node.leaves.push(entry);
  }

  /** Returns the path that matches `text` from offset `at`, or null. */
  find(text: string, at: number, acceptor: Acceptor<E>): E | null {
    this.stack.length = 0;
    return this.visit(this.root, text, at, acceptor);
  }

  /** What the last successful find() captured, in order. */
  captured(): string[] {
    return this.stack.slice();
  }

  private search(node: PatternNode<E>, text: string, at: number, acceptor: Acceptor<E>): E | null {
    if (at < text.length) {
      const child = node.statics?.get(text.charCodeAt(at));
      if (child !== undefined && text.startsWith(child.label, at)) {
        const found = this.visit(child, text, at + child.label.length, acceptor);
        if (found !== null) return found;
      }
      const found = this.capture(node.regexps, text, at, acceptor) ?? this.capture(node.params, text, at, acceptor);
      if (found !== null) return found;
    }
    if (node.wildcards === null) return null;
    const found = firstAccepted(node.wildcards, acceptor);
    if (found !== null) this.stack.push(text.slice(at));
    return found;
  }

  private visit(node: PatternNode<E>, text: string, at: number, acceptor: Acceptor<E>): E | null {
    if (at === text.length && node.leaves !== null) {
      const found = firstAccepted(node.leaves, acceptor);
      if (found !== null) return found;
    }
    return this.search(node, text, at, acceptor);
  }

  private capture(captures: readonly Capture<E>[], text: string, at: number, acceptor: Acceptor<E>): E | null {
    for (const { tail, segment, node } of captures) {
      let end = text.indexOf('/', at);
      if (end === -1) end = text.length;
      if (tail !== '/') {
        const stop = text.indexOf(tail, at);
        if (stop === -1 || stop > end) continue; // a capture stays inside its segment
        end = stop;
      }
      const value = text.slice(at, end);
      if (segment.regexp !== null && (value === '' || !segment.regexp.testWhole(value))) continue;
      const depth = this.stack.push(value);
      const found = this.visit(node, text, end, acceptor);
      if (found !== null) return found;
      this.stack.length = depth - 1;
    }
    return null;
  }
}

function firstAccepted<E>(entries: readonly E[], acceptor: Acceptor<E>): E | null {
  for (const entry of entries) {
    if (acceptor.accepts(entry)) return entry;
  }
  return null;
}

function addStatic<E>(from: PatternNode<E>, text: string): PatternNode<E> {
  let node = from;
  let at = 0;
  while (at < text.length) {
    node.statics ??= new Map();
    const head = text.charCodeAt(at);
    const child = node.statics.get(head);
    if (child === undefined) {
      const leaf = new PatternNode<E>();
      leaf.label = text.slice(at);
      node.statics.set(head, leaf);
      return leaf;
    }
    let shared = 1;
    while (shared < child.label.length && child.label[shared] === text[at + shared]) shared++;
    if (shared < child.label.length) {
      const between = new PatternNode<E>();
      between.label = child.label.slice(0, shared);
      child.label = child.label.slice(shared);
      between.statics = new Map([[child.label.charCodeAt(0), child]]);
      node.statics.set(head, between);
      node = between;
    } else {
      node = child;
    }
    at += shared;
  }
  return node;
}

function addCapture<E>(node: PatternNode<E>, segment: Extract<Segment, { kind: 'param' }>): PatternNode<E> {
  const list = segment.source === '' ? node.params : node.regexps;
  const known = list.find(({ source, tail }) => source === segment.source && tail === segment.tail);
  if (known !== undefined) return known.node;
  const child = new PatternNode<E>();
  const capture = { source: segment.source, tail: segment.tail, segment, node: child };
  // Captures that end at `/` go last, because they would shadow those with another delimiter.
  const general = list.findIndex(({ tail }) => tail === '/');
  if (segment.tail === '/' || general === -1) list.push(capture);
  else list.splice(general, 0, capture);
  return child;
}
