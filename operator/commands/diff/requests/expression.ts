// Finds texts that a regular expression matches, by walking the program that RE2 compiles it to.

import { compileRe2 } from '#proxy/common/primitives/text/regexp.ts';

export interface Expression {
  /** What every match begins with, apart from letter case. */
  readonly literal: string;
  /** Matching strings, shortest first. Together they cover every branch, unless that needs more than `maxExamples`. */
  readonly examples: readonly string[];
}

/** As `Prog` of Go's regexp/syntax. */
interface Program {
  readonly start: number;
  readonly inst: readonly Instruction[];
}

interface Instruction {
  readonly op: number;
  readonly out: number;
  readonly arg: number;
  /** One character, or pairs of the first and the last of a range. */
  readonly runes: ArrayLike<number>;
}

const ops = { lastBranch: 2, emptyWidth: 4, fail: 5, match: 6 };
const beginText = 4;
const maxExamples = 32;
const known = new Map<string, Expression>();

export function expressionOf(pattern: string): Expression {
  return known.getOrInsertComputed(pattern, () => {
    const regexp = compileRe2(pattern);
    // The library has no types for it. expression.test.ts fails if it changes.
    const { prog } = regexp.re2() as unknown as { readonly prog: Program };
    const texts = walk(prog).flatMap((text) => [text, text.toUpperCase()]);
    return { literal: literalOf(prog), examples: [...new Set(texts)].filter((text) => regexp.matcher(text).find()) };
  });
}

function literalOf({ start, inst }: Program): string {
  let literal: string | null = null;
  for (let at = inst[start]; at !== undefined; at = inst[at.out]) {
    if (at.op <= ops.lastBranch || at.op === ops.fail || at.op === ops.match || at.runes.length > 1) break;
    if (at.op === ops.emptyWidth && (at.arg & beginText) !== 0) literal ??= '';
    else if (at.runes.length === 0) continue;
    else if (literal === null) break;
    else literal += characterOf(at);
  }
  return literal ?? '';
}

/** Generates matching strings breadth first. Each visits an instruction at most twice, which bounds repetitions. */
function walk({ start, inst }: Program): string[] {
  const found: string[] = [];
  const visits = new Uint8Array(inst.length);
  const queue = [{ index: start, text: '', branches: new Array<number>() }];
  for (const { index, text, branches } of queue) {
    const at = inst[index];
    if (at === undefined || at.op === ops.fail || visits[index] === maxExamples) continue;
    visits[index] = (visits[index] ?? 0) + 1;
    if (at.op === ops.match) found.push(text);
    else if (at.op > ops.lastBranch) queue.push({ index: at.out, text: text + characterOf(at), branches });
    else if (branches.indexOf(index) === branches.lastIndexOf(index))
      for (const next of [at.out, at.arg]) queue.push({ index: next, text, branches: [...branches, index] });
  }
  return found;
}

function characterOf({ runes, arg }: Instruction): string {
  const ranges = Array.from(runes);
  const first = String.fromCodePoint(...ranges.slice(0, 1));
  if (ranges.length < 2) return (arg & 1) === 0 ? first : first.toLowerCase();
  const has = (code: number): boolean =>
    ranges.some((low, index) => index % 2 === 0 && low <= code && code <= (ranges[index + 1] ?? 0));
  return ['x', '1', 'a', 'X', '-', '~', '/'].find((usual) => has(usual.charCodeAt(0))) ?? first;
}
