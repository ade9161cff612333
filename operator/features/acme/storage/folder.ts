// Records as files in `<state-dir>/acme`, which only this user may read.

import { codeOf } from '#proxy/common/primitives/errors.ts';
import type { Storage, StorageListener } from './storage.ts';
import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '#proxy/common/process/atomic-file.ts';

export async function openFolderStorage(stateDir: string, changed: StorageListener): Promise<Storage> {
  const folder = join(stateDir, 'acme');
  const describeLocation = (name: string): string => join(folder, `${name}.json`);
  const texts = new Map<string, string>();
  let trouble = stateDir === '' ? 'there is no folder to keep certificates in; start with --state-dir' : null;
  try {
    for (const file of stateDir === '' ? [] : await readdir(folder)) {
      if (file.endsWith('.json')) texts.set(file.slice(0, -'.json'.length), await readFile(join(folder, file), 'utf8'));
    }
  } catch (error) {
    if (codeOf(error) !== 'ENOENT')
      trouble = `cannot read ${folder} (${codeOf(error)}); correct its permissions and restart`;
  }
  return {
    describeLocation,
    texts,
    trouble,
    async write(name, text) {
      const file = describeLocation(name);
      if (text === null) {
        await rm(file, { force: true });
        texts.delete(name);
      } else {
        await replaceFile(file, text);
        texts.set(name, text);
      }
      changed([name]);
    },
  };
}
