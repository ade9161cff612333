// The file that tests give to Node to start `easegress` as a process.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

const root = path.join(import.meta.dirname, '..', '..');

export const cli = process.env['EASEGRESS_TEST_COMMAND'] ?? path.join(root, 'operator', 'cli.ts');

/** A global setup for tests that start many processes: the bundle is what users run, and it starts with half the CPU. */
export function setup(): (() => void) | undefined {
  if (process.env['EASEGRESS_TEST_COMMAND'] !== undefined) return undefined;
  const folder = mkdtempSync(path.join(tmpdir(), 'easegress-bundle-'));
  execFileSync(process.execPath, [path.join(root, 'hack/build/bundle.ts'), folder], { stdio: 'inherit' });
  process.env['EASEGRESS_TEST_COMMAND'] = path.join(folder, 'easegress.js');
  return () => rmSync(folder, { recursive: true, force: true });
}
