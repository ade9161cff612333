// Keeps shared data in the state folder, so that it survives a restart of the only proxy. The file is replaced as a whole.

import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { z } from 'zod';
import { dataLimits, dataRecord } from '#proxy/common/contract/reports/shared-data.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { replaceFile } from '#proxy/common/process/atomic-file.ts';
import type { DataStores, Store } from './stores.ts';

const contents = z.object({
  stores: z.array(
    z.object({ unit: z.string(), filter: z.string(), version: z.string(), era: z.int(), records: z.array(dataRecord) }),
  ),
});

type Warn = (fields: Readonly<Record<string, unknown>>, message: string) => void;

export class DataFile {
  private readonly file: string;
  private readonly stores: DataStores;
  private readonly warn: Warn;
  private savedState = '';
  private saving: Promise<void> | null = null;
  private lastWarning = '';
  /** A file that cannot be read may still be recovered, so it is never overwritten. */
  private isUnreadable = false;

  constructor(stateDir: string, stores: DataStores, warn: Warn) {
    this.file = path.join(stateDir, 'shared-data.json');
    this.stores = stores;
    this.warn = warn;
  }

  /** Never rejects. */
  async load(): Promise<void> {
    try {
      for (const store of contents.parse(JSON.parse(await readFile(this.file, 'utf8'))).stores)
        this.stores.restore(store);
      this.savedState = this.state();
    } catch (error) {
      // Error messages from both parsers would quote the data.
      const { code: reason = 'the file is damaged' } = error as NodeJS.ErrnoException;
      this.isUnreadable = reason !== 'ENOENT';
      const message = 'cannot read shared data, so none is saved; restore or delete the file, and restart';
      if (this.isUnreadable) this.warn({ file: this.file, reason }, message);
    }
  }

  /** Does nothing if nothing has changed. Never rejects. */
  save(): Promise<void> {
    this.saving ??= this.write().finally(() => (this.saving = null));
    return this.saving;
  }

  async close(): Promise<void> {
    await this.saving;
    await this.save();
  }

  private state(): string {
    return this.stores
      .all()
      .map(({ replica }) => `${replica.store} ${replica.revision}`)
      .join();
  }

  private async write(): Promise<void> {
    for (const { replica } of this.stores.all()) replica.collect();
    const state = this.state();
    if (state === this.savedState || this.isUnreadable) return;
    const { texts, isComplete } = fitting(this.stores.all());
    try {
      await replaceFile(this.file, `{"stores":[${texts.join()}]}`);
      this.savedState = state;
      this.reportProblem(isComplete ? '' : 'there is too much of it, so the data of the largest filters is left out');
    } catch (error) {
      this.reportProblem(messageOf(error));
    }
  }

  private reportProblem(reason: string): void {
    if (reason !== '' && reason !== this.lastWarning) this.warn({ file: this.file, reason }, 'cannot save shared data');
    this.lastWarning = reason;
  }
}

/** Takes the smallest stores first. A Pod is evicted if its state folder grows too large. */
function fitting(stores: readonly Store[]): { readonly texts: readonly string[]; readonly isComplete: boolean } {
  const texts: string[] = [];
  let left: number = dataLimits.savedBytes;
  for (const { owner, replica } of stores.toSorted((a, b) => a.replica.table.bytes - b.replica.table.bytes)) {
    const text = JSON.stringify({ ...owner, era: replica.era, records: replica.all() });
    left -= text.length;
    if (left < 0) break;
    texts.push(text);
  }
  return { texts, isComplete: left >= 0 };
}
