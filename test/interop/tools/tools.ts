import { execFile, execFileSync } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { cli } from '#test/support/command.ts';

export const root = path.join(import.meta.dirname, '../../..');
const installed = execFileSync('bash', ['hack/install/test-servers/tools.sh'], { cwd: root, encoding: 'utf8' }).trim();
export const env = { ...process.env, PATH: `${installed}:${process.env['PATH']}` };

/** Returns what the program prints. */
export async function run(program: string, argv: readonly string[], more: NodeJS.ProcessEnv = {}): Promise<string> {
  const options = { cwd: root, env: { ...env, ...more }, maxBuffer: 2 ** 26 };
  return (await promisify(execFile)(program, argv, options)).stdout;
}

export const easegress = (...argv: string[]): Promise<string> => run(process.execPath, [cli, ...argv]);
