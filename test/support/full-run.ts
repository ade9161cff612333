// Helpers for what only `.ci/run --all` does: running the long forms of tests, reporting machine-dependent
// measurements, and requiring that every real server can be installed.

import { expect } from 'vitest';

export const isFullRun = process.env['EASEGRESS_JUDGE'] === 'figures';

/** Reports a duration or a memory size that misses its target. Like a benchmark result, it fails no test. */
export function reportMeasurement(what: string, value: number, target: number): void {
  if (!isFullRun || value < target) return;
  console.log(
    `missed target: ${expect.getState().currentTestName}: ${what} is ${Math.round(value)}, not below ${target}`,
  );
}

/**
 * The title suffix for a suite that is skipped because its server cannot be installed. With `--all`, the suite fails
 * instead.
 */
export function skippedBecause(reason: string): string {
  if (isFullRun) throw new Error(reason);
  return ` (skipped: ${reason})`;
}
