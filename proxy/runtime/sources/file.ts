// Loads units once from a file that `easegress operator compile` printed or a test wrote. It is for inspecting how a
// proxy handles given units, and never reloads.

import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { wireUnit } from '#proxy/common/contract/messages.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { UnitSource } from './source.ts';

const fileContent = z.object({ version: z.string().default('file'), units: z.array(wireUnit) });

/** start() rejects if the file is unreadable or does not contain units. */
export function fileSource(file: string, log: Log): UnitSource {
  return {
    async start(sink) {
      const { version, units } = fileContent.parse(JSON.parse(await readFile(file, 'utf8')));
      const { rejected } = await sink.apply({ version, upserts: units, removes: [] });
      log.info({ file, units: units.length, rejected }, 'serving units from a file');
    },
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}
