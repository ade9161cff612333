// Limits of a template run, and what it gets from outside. Templates may come from untrusted authors and run in the thread
// that serves all requests, so a template that needs too much fails instead of blocking others.

import { beginEffort } from '#proxy/primitives/regexp.ts';
import { LimitFault } from './errors.ts';

/** Steps are actions, iterations, list items that a function reads, and every 64 characters of a string. */
const maxSteps = 1_000_000;

/** Maximum length of the output and of any string. */
export const maxText = 8 * 1024 * 1024;

/** Maximum nesting of template calls, of blocks and parentheses, and of maps and lists. */
export const maxDepth = 100;

/** Time for regular expressions on long strings; see beginEffort(). */
const maxSearchMs = 50;

export interface Host {
  /** Milliseconds since 1970. */
  now(): number;
  /** [0, 1). */
  random(): number;
  /** `debug`, `info`, `warn` or `error`. */
  log(level: string, text: string): void;
}

let steps = 0;
let current: Host | null = null;

/** Runs are synchronous, so there is only one at a time. */
export function beginRun(host: Host): void {
  steps = 0;
  current = host;
  beginEffort(maxSearchMs);
}

export function host(): Host {
  if (current === null) throw new Error('no template is running');
  return current;
}

export function spend(count: number): void {
  steps += count;
  if (steps > maxSteps) throw new LimitFault(`the template exceeds ${maxSteps} steps`);
}

/** Must be called before building a string of that length. */
export function spendText(length: number): void {
  if (length > maxText) throw new LimitFault(`the template builds a string longer than ${maxText / 1024 / 1024} MiB`);
  spend(length / 64);
}
