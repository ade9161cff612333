// Finds the operation of a request, in a tree of path segments. From left to right, a fixed segment beats one with a
// parameter, whatever their order in the document. Templates with a parameter that can hold slashes are also tried one
// by one, with the surplus segments of the request joined into that parameter.

import {
  compareRanks,
  type OperationRules,
  ranksOf,
  specificity,
  templateParts,
} from '#proxy/common/contract/api-rules.ts';
import { decodeConfigured, decodeEscapes } from '#proxy/common/primitives/paths/decoded-path.ts';
import { compile } from '#proxy/common/primitives/text/regexp.ts';
import type { Validation } from './json-schema/validation.ts';

interface Node {
  fixed?: Map<string, Node>;
  /** Segments with parameters, keyed by their fixed parts, such as `{}.json`. The most specific comes first. */
  templated?: Map<string, { readonly texts: readonly string[]; readonly node: Node }>;
  methods?: Map<string, Omit<Match, 'values'>>;
}

export interface Match {
  readonly operation: OperationRules;
  /** The parameters of the path, and their values with escapes. */
  readonly names: readonly string[];
  readonly values: readonly string[];
  /** The specificity of each segment of the template, as ranksOf() computes it. */
  readonly ranks: readonly number[];
}

/** A template with a parameter that can hold slashes. */
interface MultiSegmentTemplate {
  /** A tree with only this template. */
  readonly root: Node;
  readonly method: string;
  /** `length` is the number of segments in the template, and `at` is the index of the segment with the parameter. */
  readonly length: number;
  readonly at: number;
  readonly fits: (match: Match) => boolean;
}

interface Search {
  readonly method: string;
  readonly segments: readonly string[];
  /** Collects the other methods of the path. */
  readonly allowed: string[];
  readonly budget: Pick<Validation, 'spend'>;
}

export class Operations {
  private readonly root: Node = {};
  private readonly multiSegment: MultiSegmentTemplate[] = [];

  constructor(operations: readonly OperationRules[]) {
    for (const operation of operations) {
      for (const path of operation.paths) {
        insert(this.root, operation, path);
        if (operation.multiSegment !== undefined)
          this.multiSegment.push(multiSegmentTemplate(operation, path, operation.multiSegment));
      }
    }
    sortTemplates(this.root);
  }

  /**
   * Returns the matching operations, best first, and the other methods that the path has. `path` is still
   * percent-encoded.
   */
  find(method: string, path: string, budget: Search['budget']): { matches: Match[]; allowed: string[] } {
    const segments = path.split('/');
    const allowed: string[] = [];
    const ordinary = descend(this.root, 0, [], { method, segments, allowed, budget });
    const matches = ordinary === null ? [] : [ordinary];
    for (const { root, method: own, length, at, fits } of this.multiSegment) {
      const count = segments.length - length + 1;
      if (count < 1) continue;
      budget.spend(segments.length);
      const joined = segments.toSpliced(at, count, segments.slice(at, at + count).join('/'));
      const match = descend(root, 0, [], { method: own, segments: joined, allowed, budget });
      if (match === null || !fits(match)) continue;
      if (own === method || (own === 'GET' && method === 'HEAD')) matches.push(match);
      else allowed.push(own);
    }
    if (matches.length > 1) matches.sort((a, b) => compareRanks(a.ranks, b.ranks));
    return { matches, allowed };
  }
}

function insert(root: Node, operation: OperationRules, path: string): Node {
  const node = path.split('/').reduce(childOf, root);
  const names = templateParts(path).filter((_, at) => at % 2 === 1);
  const ranks = ranksOf(path, operation.multiSegment?.name);
  (node.methods ??= new Map()).getOrInsertComputed(operation.method, () => ({ operation, names, ranks }));
  return root;
}

function multiSegmentTemplate(
  operation: OperationRules,
  path: string,
  { name, pattern }: NonNullable<OperationRules['multiSegment']>,
): MultiSegmentTemplate {
  const segments = path.split('/');
  const whole = pattern === undefined ? null : compile(`^(?:${pattern})$`);
  return {
    root: insert({}, operation, path),
    method: operation.method,
    length: segments.length,
    at: segments.findIndex((segment) => segment.includes(`{${name}}`)),
    fits: ({ names, values }) => whole === null || whole.test(decoded(values[names.indexOf(name)] ?? '')),
  };
}

export function decoded(text: string): string {
  return /[%\x80-\xff]/.test(text) ? decodeEscapes(text) : text;
}

function childOf(parent: Node, segment: string): Node {
  const texts = templateParts(segment)
    .filter((_, at) => at % 2 === 0)
    .map(decodeConfigured);
  if (texts.length === 1)
    return (parent.fixed ??= new Map()).getOrInsertComputed(decodeConfigured(segment), () => ({}));
  parent.templated ??= new Map();
  return parent.templated.getOrInsertComputed(texts.join('{}'), () => ({ texts, node: {} })).node;
}

function sortTemplates(node: Node): void {
  if (node.templated !== undefined)
    node.templated = new Map([...node.templated].toSorted(([a], [b]) => specificity(b) - specificity(a)));
  for (const child of node.fixed?.values() ?? []) sortTemplates(child);
  for (const child of node.templated?.values() ?? []) sortTemplates(child.node);
}

function descend(
  { fixed, templated, methods }: Node,
  at: number,
  values: readonly string[],
  search: Search,
): Match | null {
  const segment = search.segments[at];
  if (segment === undefined) {
    const found = methods?.get(search.method) ?? (search.method === 'HEAD' ? methods?.get('GET') : undefined);
    if (found !== undefined) return { operation: found.operation, names: found.names, values, ranks: found.ranks };
    search.allowed.push(...(methods?.keys() ?? []));
    return null;
  }
  search.budget.spend((1 + (templated?.size ?? 0)) * (4 + segment.length));
  const child = fixed?.get(decoded(segment));
  let match = child === undefined ? null : descend(child, at + 1, values, search);
  for (const { texts, node } of templated?.values() ?? []) {
    const own = match === null ? valuesIn(segment, texts) : null;
    if (own !== null) match = descend(node, at + 1, [...values, ...own], search);
  }
  return match;
}

/** The non-empty values between the fixed parts `texts`. Matching is greedy, so `{name}.{type}` splits at the last dot. */
function valuesIn(segment: string, texts: readonly string[]): string[] | null {
  const [first = '', last = ''] = [texts[0], texts.at(-1)];
  if (texts.length === 2 && first === '' && last === '') return segment === '' ? null : [segment];
  const text = decoded(segment);
  if (!text.startsWith(first) || !text.endsWith(last)) return null;
  let rest = text.slice(first.length, text.length - last.length);
  const values: string[] = [];
  for (const between of texts.slice(1, -1).toReversed()) {
    const at = rest.slice(0, -1).lastIndexOf(between);
    if (at < 1) return null;
    values.unshift(rest.slice(at + between.length));
    rest = rest.slice(0, at);
  }
  return rest === '' ? null : [rest, ...values].map(encoded);
}

/** The reverse of decoded(). */
export function encoded(text: string): string {
  return encodeURI(text.toWellFormed());
}
