// State files that cannot be read stay as they are, so that they can be recovered.

import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it } from 'vitest';
import { DataFile } from '#proxy/toolkit/shared-data/data-file.ts';
import type { DataStores } from '#proxy/toolkit/shared-data/stores.ts';
import { createStore } from '#operator/control/store.ts';
import { openRevisionFile } from '#operator/features/functions/controller/revision-file.ts';
import { logTo } from '#proxy/common/process/log.ts';

const writers: Record<string, (dir: string) => Promise<void>> = {
  async 'shared-data.json'(dir) {
    const replica = { store: 'a', revision: 1, collect() {} };
    const file = new DataFile(dir, { all: () => [{ replica }] } as unknown as DataStores, () => {});
    await file.load();
    await file.close();
  },
  async 'function-revisions.state'(dir) {
    await using run = new AsyncDisposableStack();
    const save = await openRevisionFile(dir, { store: createStore(), log: logTo(() => {}), run });
    save();
  },
};

it.each(Object.entries(writers))('does not overwrite a damaged %s', async (name, write) => {
  using dir = mkdtempDisposableSync(path.join(tmpdir(), 'easegress-state-'));
  writeFileSync(path.join(dir.path, name), '{"cut');
  await write(dir.path);
  expect(readFileSync(path.join(dir.path, name), 'utf8')).toBe('{"cut');
});
