// Keeps the revisions of a folder's functions in the state folder, so that `traffic` can still name them after a restart.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { ControlCore } from '#operator/control/control.ts';
import { noMetadata } from '#operator/resources/object.ts';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { replaceFile } from '#proxy/common/process/atomic-file.ts';
import { functionRevisionKind } from '../resources/revision.ts';

const { kind } = functionRevisionKind;

const fileSchema = z.object({
  version: z.literal(1),
  revisions: z.array(
    z.object({
      namespace: z.string(),
      name: z.string(),
      labels: z.record(z.string(), z.string()),
      spec: z.record(z.string(), z.unknown()),
    }),
  ),
});

/** Loads the stored revisions into the store. Returns a function that saves those of the store in the background. */
export async function openRevisionFile(
  stateDir: string,
  { store, log, run }: Pick<ControlCore, 'store' | 'log' | 'run'>,
): Promise<() => void> {
  const file = join(stateDir, 'function-revisions.state');
  try {
    const { revisions } = fileSchema.parse(JSON.parse(await readFile(file, 'utf8')));
    store.apply(revisions.map((each) => ({ type: 'upsert', object: { ...noMetadata, ...each, kind } })));
  } catch (err) {
    if (codeOf(err) !== 'ENOENT') {
      // The file may still be recovered, so it is never overwritten.
      log.warn(
        { file, err },
        'cannot read the revisions of functions, so none are saved; restore or delete the file, and restart',
      );
      return () => {};
    }
  }
  let saved = Promise.resolve();
  let isQueued = false;
  const save = async (): Promise<void> => {
    isQueued = false;
    const revisions = store.list(kind).map(({ namespace, name, labels, spec }) => ({ namespace, name, labels, spec }));
    await replaceFile(file, JSON.stringify({ version: 1, revisions }));
  };
  run.defer(() => saved);
  return () => {
    if (isQueued) return;
    isQueued = true;
    saved = saved.then(save).catch((err: unknown) => log.warn({ file, err }, 'cannot save the revisions of functions'));
  };
}
