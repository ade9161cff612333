// Runs a program that re2js has compiled, and counts the work. re2js cannot report its work, so a match must be charged
// for the worst case: every instruction at every character. `^[^<>]{1,1000}$` really visits three of its two thousand.
// This is Pike's machine, as in RE2 (https://swtch.com/~rsc/regexp/regexp2.html), so both find the same match.

import { type Instruction, op, place, type Program } from './regexp-program.ts';

/** The positions that a thread has noted for groups, the latest first. */
interface Capture {
  readonly slot: number;
  readonly at: number;
  readonly earlier: Capture | null;
}

/** The threads at one position, in order of priority. */
class Threads {
  readonly instructions: number[] = [];
  readonly starts: number[] = [];
  readonly captures: (Capture | null)[] = [];
  length = 0;
}

export interface Search {
  readonly from: number;
  /** The number of groups to report. With -1, any match will do, and the result is empty. */
  readonly groups: number;
  /** The text with which every match starts, or ``. */
  readonly prefix: string;
  /** Gets the number of instructions that were visited, a few thousand at a time. It may throw. */
  readonly spend: (visits: number) => void;
}

/** Searches are synchronous, so they share these. `visited` has the latest round in which each instruction was reached. */
const visited: number[] = [];
let round = 0;
let visits = 0;
const lists = [new Threads(), new Threads()] as const;

/** The start and end of the leftmost match and of each group, which has -1 if it took no part. Null without a match. */
export function meteredSearch(
  program: Program,
  text: string,
  { from, groups, prefix, spend }: Search,
): number[] | null {
  const { inst } = program;
  while (visited.length < inst.length) visited.push(0);
  const isAnchored = (program.startCond() & place.textStart) !== 0;
  let [threads, following] = lists;
  threads.length = following.length = 0;
  let found: number[] | null = null;
  let start = 0;

  /** Adds the threads that instruction `first` leads to without reading a character. */
  const add = (to: Threads, first: number, at: number, noted: Capture | null): void => {
    for (let index = first, captures = noted; visited[index] !== round;) {
      visited[index] = round;
      visits++;
      const { op: code, out, arg } = inst[index] as Instruction;
      if (code === op.alternative) {
        add(to, out, at, captures);
        index = arg;
      } else if (code === op.capture) {
        if (arg <= 2 * groups + 1) captures = { slot: arg, at, earlier: captures };
        index = out;
      } else if (code === op.nothing || (code === op.assertion && holds(arg, text, at))) {
        index = out;
      } else if (code !== op.assertion && code !== op.fail) {
        to.instructions[to.length] = index;
        to.starts[to.length] = start;
        to.captures[to.length++] = captures;
      }
    }
  };

  visits = 0;
  round++;
  for (let at = from; at <= text.length;) {
    if (threads.length === 0) {
      if (found !== null || (isAnchored && at > 0)) break;
      const next = isAnchored ? at : prefix === '' ? nextStart(program, text, at) : text.indexOf(prefix, at);
      visits += ((next === -1 ? text.length : next) - at) >> 3;
      if (next === -1) break;
      if (next > at) round++;
      at = next;
    }
    start = at;
    if (found === null && (at === 0 || !isAnchored)) add(threads, program.start, at, null);
    const character = text.codePointAt(at) ?? -1;
    const after = at + (character > 0xffff ? 2 : 1);
    round++;
    for (let i = 0; i < threads.length; i++) {
      const instruction = inst[threads.instructions[i] as number] as Instruction;
      const captures = threads.captures[i] as Capture | null;
      start = threads.starts[i] as number;
      if (instruction.op === op.match) {
        found = groups < 0 ? [] : positionsOf([start, at], captures, groups);
        // The remaining threads have a lower priority.
        break;
      }
      if (character >= 0 && instruction.matchRune(character)) add(following, instruction.out, after, captures);
    }
    if (found !== null && groups < 0) break;
    const finished = threads;
    threads = following;
    following = finished;
    following.length = 0;
    at = after;
    if (visits < 4096) continue;
    spend(visits);
    visits = 0;
  }
  spend(visits + setupVisits);
  return found;
}

/** For each program and ASCII character: whether a match may start there, as far as that is known without assertions. */
const starters = new WeakMap<Program, readonly boolean[]>();

/** Skips the characters at which no match can start, which most are. */
function nextStart(program: Program, text: string, from: number): number {
  let mayStart = starters.get(program);
  if (mayStart === undefined) starters.set(program, (mayStart = startersOf(program)));
  let at = from;
  while (at < text.length && text.charCodeAt(at) < mayStart.length && mayStart[text.charCodeAt(at)] === false) at++;
  return at;
}

function startersOf({ inst, start }: Program): boolean[] {
  const first: Instruction[] = [];
  const reached = new Set([start]);
  for (const index of reached) {
    const instruction = inst[index] as Instruction;
    if (instruction.op === op.alternative) reached.add(instruction.arg);
    if (instruction.op === op.match || instruction.op >= op.characterClass) first.push(instruction);
    else if (instruction.op !== op.fail) reached.add(instruction.out);
  }
  visits += 128 * first.length;
  return Array.from({ length: 128 }, (_, code) => first.some((one) => one.op === op.match || one.matchRune(code)));
}

/** What a search costs besides its instructions. */
const setupVisits = 16;

function positionsOf(positions: number[], latest: Capture | null, groups: number): number[] {
  for (let slot = 0; slot < 2 * groups; slot++) positions.push(-1);
  for (let capture = latest; capture !== null; capture = capture.earlier) {
    visits++;
    if (positions[capture.slot] === -1) positions[capture.slot] = capture.at;
  }
  return positions;
}

/** Whether all assertions in the bits of `wanted` hold at this position. */
function holds(wanted: number, text: string, at: number): boolean {
  // A count before `$` asks this at each character.
  if (wanted === place.textEnd) return at === text.length;
  let bits =
    isWordCharacter(text.charCodeAt(at - 1)) === isWordCharacter(text.charCodeAt(at))
      ? place.noWordEdge
      : place.wordEdge;
  if (at === 0) bits |= place.textStart | place.lineStart;
  else if (text.charCodeAt(at - 1) === 0x0a) bits |= place.lineStart;
  if (at === text.length) bits |= place.textEnd | place.lineEnd;
  else if (text.charCodeAt(at) === 0x0a) bits |= place.lineEnd;
  return (wanted & ~bits) === 0;
}

export function isWordCharacter(c: number): boolean {
  return (c >= 0x30 && c <= 0x39) || (c >= 0x41 && c <= 0x5a) || (c >= 0x61 && c <= 0x7a) || c === 0x5f;
}
