// Runs `easegress purge` in the test's process.

import { purgeCommand } from '#operator/commands/purge/purge.ts';

/** The exit code, followed by the output. */
export async function runPurge(...argv: readonly string[]): Promise<string> {
  let output = '';
  const out = (text: string): void => void (output += text);
  const code = await purgeCommand(argv, {
    env: {},
    stdin: () => Promise.resolve(Buffer.alloc(0)),
    out,
    err: out,
    now: Date.now,
  });
  return `${code} ${output.trim()}`;
}
