// Counts the consecutive starts that used the stored units and then crashed. A unit that crashes the proxy would otherwise
// do so at every start, even after its object was deleted. The count is the file `units.crashes` in --state-dir.
//
// Errors of the disk are ignored: the journal reports them, and without a count the proxy starts as usual.

import { rmSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';

/** This many crashes in a row count as a loop. A single crash may have any cause, such as a lack of memory. */
const crashesOfLoop = 2;

export class CrashCount {
  /** Whether this start should ask an operator before it uses the stored units. */
  readonly isLooping: boolean;
  private readonly file: string;
  private readonly count: number;

  private constructor(file: string, count: number) {
    this.file = file;
    this.count = count;
    this.isLooping = count >= crashesOfLoop;
  }

  static async open(dir: string): Promise<CrashCount> {
    const file = path.join(dir, 'units.crashes');
    return new CrashCount(file, Number(await readFile(file, 'utf8').catch(() => '')) || 0);
  }

  /** Counts this start as a crash, until reset() is called. */
  async begin(): Promise<void> {
    await writeFile(this.file, `${this.count + 1}\n`, { mode: 0o600 }).catch(() => undefined);
  }

  reset(): void {
    try {
      rmSync(this.file, { force: true });
    } catch {
      // The journal reports errors of the disk.
    }
  }
}
