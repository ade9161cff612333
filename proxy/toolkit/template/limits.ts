// The limits and the environment of a template run. Templates may come from untrusted authors and run in the thread
// that serves all requests, so a template that needs too much fails instead of blocking others.

import { beginEffort } from '#proxy/common/primitives/text/regexp.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';
import { LimitFault } from './errors.ts';
import type { Node } from './tree.ts';

/** Steps are actions, iterations, list items that a function reads, and every 64 characters of a string. */
const maxSteps = 1_000_000;

/** Maximum length of the output and of any string. */
export const maxText = 8 * 1024 * 1024;

/** Maximum nesting of template calls, of blocks and parentheses, and of maps and lists. */
export const maxDepth = 100;

export interface Host {
  /** Milliseconds since 1970. */
  now(): number;
  /** [0, 1). */
  random(): number;
  /** `debug`, `info`, `warn` or `error`. */
  log(level: string, text: string): void;
  /** Whether to track which parts of the output depend on another call's response; see `Output.withoutResponses`. */
  readonly tracksResponses?: boolean;
  /** Called when an action has printed `<no value>`. */
  readonly onMissing?: ((action: Node) => void) | undefined;
}

let steps = 0;
let current: Host | null = null;

/** Runs are synchronous, so there is only one at a time. */
export function beginRun(host: Host): void {
  steps = 0;
  current = host;
  beginEffort(true);
}

export function host(): Host {
  if (current === null) throw new Error('no template is running');
  return current;
}

export function spend(count: number): void {
  steps += count;
  if (steps > maxSteps) throw new LimitFault(`the template exceeds ${maxSteps} steps`);
}

/** For characters that are handled one by one, such as those that need an escape. */
export function spendCharacters(count: number): void {
  spend(count / 2);
}

/** `text.replace()` for a pattern that may match each character. */
export function replaceEach(text: string, pattern: RegExp, change: (match: string) => string): string {
  return text.replace(pattern, (match) => {
    spendCharacters(1);
    return change(match);
  });
}

/** Must be called before building a string of that length. */
export function spendText(length: number): void {
  if (length > maxText) throw new LimitFault(`the template builds a string longer than ${sizeText(maxText)}`);
  spend(length / 64);
}

let built = 0;
let maxBuilt = Number.POSITIVE_INFINITY;

/** Limits what `run` builds by parsing JSON and YAML, which includes the output of a template. */
export function withMemory<T>(bytes: number, run: () => T): T {
  const [outerBuilt, outerMax] = [built, maxBuilt];
  built = 0;
  maxBuilt = bytes;
  try {
    return run();
  } finally {
    built = outerBuilt;
    maxBuilt = outerMax;
  }
}

/** Must be called before building values of that size. */
export function spendMemory(bytes: number): void {
  built += bytes;
  if (built <= maxBuilt) return;
  const limit = `${Math.floor(maxBuilt / 1024 / 1024)} MiB`;
  throw new LimitFault(`the JSON or YAML has too many values for ${limit} of memory`);
}

export function spentMemory(): number {
  return built;
}
