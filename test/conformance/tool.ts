// Installs third-party tools with their scripts in hack/install/conformance, and runs them with a timeout. A failed
// installation or a timeout throws, which fails the suite.

import { spawn, type StdioOptions } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

const installers = path.join(import.meta.dirname, '../../hack/install/conformance');
const installMs = 15 * 60_000;
const kept = 1 << 24;

export interface ToolRun {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface ToolOptions {
  readonly limitMs: number;
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** Returns the commands that `hack/install/conformance/<suite>.sh` prints, one per line. */
export async function install(suite: string): Promise<string[]> {
  const command = path.join(installers, `${suite}.sh`);
  const { code, stdout, stderr } = await runTool('bash', [command], { limitMs: installMs });
  const lines = stdout.split('\n').filter((line) => line !== '');
  if (code === 0 && lines.length > 0) return lines;
  const said = stderr.trim().split('\n').slice(-12).join('\n    ');
  throw new Error(`it cannot be installed: hack/install/conformance/${suite}.sh ended with ${code}\n    ${said}`);
}

/** Accepts any exit code. The process and its children are killed at the timeout. */
export function runTool(command: string, argv: readonly string[], options: ToolOptions): Promise<ToolRun> {
  const { limitMs, cwd, env = {} } = options;
  const stdio: StdioOptions = ['ignore', 'pipe', 'pipe'];
  return new Promise((resolve, reject) => {
    const child = spawn(command, argv, { cwd, env: { ...process.env, ...env }, stdio, detached: true });
    let late = false;
    const timer = setTimeout(() => {
      late = true;
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    }, limitMs);
    const texts = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const) {
      child[name]?.setEncoding('utf8').on('data', (text: string) => {
        if (texts[name].length < kept) texts[name] += text;
      });
    }
    child.on('error', (error) => {
      clearTimeout(timer);
      reject(error);
    });
    child.on('close', (code) => {
      clearTimeout(timer);
      if (late) reject(new Error(`${path.basename(command)} did not end within ${limitMs / 1000} s\n${tail(texts)}`));
      else resolve({ code, ...texts });
    });
  });
}

function tail({ stdout, stderr }: { stdout: string; stderr: string }): string {
  return `${stdout}\n${stderr}`.trim().slice(-2000);
}

/** A temporary folder for the output of a tool. */
export function temporaryFolder(): Disposable & { readonly path: string } {
  const folder = mkdtempSync(path.join(tmpdir(), 'easegress-conformance-'));
  return { path: folder, [Symbol.dispose]: () => rmSync(folder, { recursive: true, force: true }) };
}
