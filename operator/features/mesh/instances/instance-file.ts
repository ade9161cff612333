// Persists the instances that are up across an operator restart. Otherwise the first sidecars to reconnect would see
// the other sidecars' services as empty.

import { readFile, rename, writeFile } from 'node:fs/promises';
import { z } from 'zod';
import { instanceReport } from '#proxy/common/contract/sidecar.ts';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import type { Log } from '#proxy/common/process/log.ts';

const content = z.array(
  z.object({ service: z.object({ namespace: z.string(), name: z.string() }), report: instanceReport }),
);
type Saved = z.infer<typeof content>;

export class InstanceFile implements AsyncDisposable {
  private readonly path: string;
  private readonly log: Log;
  private writing = Promise.resolve();
  private isQueued = false;

  constructor(path: string, log: Log) {
    this.path = path;
    this.log = log;
  }

  async read(): Promise<Saved> {
    try {
      return content.parse(JSON.parse(await readFile(this.path, 'utf8')));
    } catch (error) {
      const isAbsent = codeOf(error) === 'ENOENT';
      if (!isAbsent)
        this.log.warn({ file: this.path, err: error }, 'cannot read the saved instances; starting without them');
      return [];
    }
  }

  /** Changes that arrive during a write are written together afterwards. */
  save(current: () => Saved): void {
    if (this.isQueued) return;
    this.isQueued = true;
    this.writing = this.writing.then(() => this.write(current));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.writing;
  }

  private async write(current: () => Saved): Promise<void> {
    this.isQueued = false;
    try {
      await writeFile(`${this.path}.new`, JSON.stringify(current()), { mode: 0o600 });
      await rename(`${this.path}.new`, this.path);
    } catch (error) {
      this.log.warn({ file: this.path, err: error }, 'cannot save the instances');
    }
  }
}
