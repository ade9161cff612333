// What only `.ci/run --all` judges: figures that depend on the machine, and that every real server can be installed.

export const judgesFigures = process.env['EASEGRESS_JUDGE'] === 'figures';

/** The end of the title of a suite that is skipped because its server cannot be installed. With `--all`, it fails instead. */
export function skippedBecause(reason: string): string {
  if (judgesFigures) throw new Error(reason);
  return ` (skipped: ${reason})`;
}
