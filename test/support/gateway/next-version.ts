// Simulates the next release: a copy of this tree with another build ID and the next minor version of the protocol.

import { cp, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../../..');

export const nextBuild = '99.0.0';

/** Creates the copy in `tree`, which must not exist yet. */
export async function makeNextVersion(tree: string): Promise<void> {
  for (const part of ['operator', 'proxy', 'hack', 'docs', 'package.json', 'tsconfig.json']) {
    await cp(join(root, part), join(tree, part), { recursive: true });
  }
  await symlink(join(root, 'node_modules'), join(tree, 'node_modules'));
  await edit(join(tree, 'package.json'), /("version": )"[^"]+"/, (_, before: string) => `${before}"${nextBuild}"`);
  await edit(
    join(tree, 'proxy/common/contract/messages.ts'),
    /(protocolVersion = \{ major: \d+, minor: )(\d+)/,
    (_, before: string, minor: string) => `${before}${Number(minor) + 1}`,
  );
}

async function edit(file: string, find: RegExp, replace: (...found: string[]) => string): Promise<void> {
  const text = await readFile(file, 'utf8');
  const next = text.replace(find, replace);
  if (next === text) throw new Error(`${file} has no ${String(find)}`);
  await writeFile(file, next);
}
