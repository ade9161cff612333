// Finds the texts with which every match of a regular expression starts, so that regexp.ts can refuse most texts
// without running the expression. The prefixes are read from RE2's compiled program and not from the pattern: flags,
// escapes, groups and repetitions have been resolved there, so no second parser can disagree with the engine.

import { op, place, type Program } from './regexp-program.ts';

const maxAscii = 0x7f;
/** The bit in which an ASCII letter differs from its capital. */
const caseBit = 0x20;

/** Bounds on the work for one expression. The prefixes that have been found by then are merely shorter. */
const maxSteps = 256;
const maxPrefixes = 8;

/** A way through the program. */
interface Branch {
  /** The index of the next instruction. */
  readonly next: number;
  /** Null until the branch has passed the start of the text. */
  readonly prefix: string | null;
}

/** `^/(v1|beta)/\d+` gives `/v1/` and `/beta/`. An expression that may match anywhere gives the empty text. */
export function requiredPrefixes({ start, inst }: Program): string[] {
  const ended: Branch[] = [];
  const open: Branch[] = [{ next: start, prefix: null }];
  for (let steps = 0; steps < maxSteps; steps++) {
    const branch = open.shift();
    if (branch === undefined) break;
    const following = followingBranches(inst, branch);
    if (following.length === 0 || ended.length + open.length + following.length > maxPrefixes) ended.push(branch);
    else open.push(...following);
  }
  return [...new Set([...ended, ...open].map(({ prefix }) => prefix ?? ''))];
}

/** Empty if the next instruction ends the prefix, as a class of characters does. */
function followingBranches(instructions: Program['inst'], { next, prefix }: Branch): Branch[] {
  const instruction = instructions[next];
  if (instruction === undefined) return [];
  const { out, arg, runes } = instruction;
  switch (instruction.op) {
    case op.alternative:
      return [out, arg].map((target) => ({ next: target, prefix }));
    case op.capture:
    case op.nothing:
      return [{ next: out, prefix }];
    case op.assertion:
      return [{ next: out, prefix: prefix ?? ((arg & place.textStart) === 0 ? null : '') }];
    // A class of one character is a letter under the flag `i`.
    case op.characterClass:
    case op.character: {
      const code = runes.length === 1 ? (runes[0] ?? Infinity) : Infinity;
      return prefix === null || code > maxAscii ? [] : [{ next: out, prefix: prefix + String.fromCharCode(code) }];
    }
    default:
      return [];
  }
}

/**
 * False only if the text certainly starts with none of the prefixes, whatever flags the expression has. Case is
 * therefore ignored, and a character outside ASCII ends the comparison, because under the flag `i` it may equal a letter.
 */
export function mayStartWith(text: string, prefixes: readonly string[]): boolean {
  for (const prefix of prefixes) {
    let at = 0;
    while (at < prefix.length && (text.charCodeAt(at) | caseBit) === (prefix.charCodeAt(at) | caseBit)) at++;
    if (at === prefix.length || text.charCodeAt(at) > maxAscii) return true;
  }
  return false;
}
