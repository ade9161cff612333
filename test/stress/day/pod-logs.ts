// Copies the logs of the gateway's containers while they are written, because a kubelet deletes them with their Pod.

import { appendFileSync, closeSync, globSync, openSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { inject } from 'vitest';

export class PodLogs implements Disposable {
  /** Open files by inode, which stay readable after they are rotated or deleted. */
  private readonly files = new Map<number, { readonly descriptor: number; readonly pod: string }>();
  private readonly bugs: string[] = [];
  private readonly folder: string;
  private readonly timer = setInterval(() => this.copy(), 2000);

  constructor(folder: string) {
    this.folder = folder;
  }

  /** The lines with the stack of an exception since the last call. */
  takeBugs(): string[] {
    this.copy();
    return this.bugs.splice(0);
  }

  [Symbol.dispose](): void {
    clearInterval(this.timer);
    this.copy();
    for (const { descriptor } of this.files.values()) closeSync(descriptor);
  }

  private copy(): void {
    const { logs, namespace } = inject('cluster');
    for (const file of globSync(`${logs}/n?/pods/${namespace}_*/*/*.log`)) {
      try {
        const { ino } = statSync(file);
        const pod = path.relative(logs, file).split('_')[1] ?? '';
        if (!this.files.has(ino)) this.files.set(ino, { descriptor: openSync(file, 'r'), pod });
      } catch {
        // The kubelet has just deleted the file.
      }
    }
    for (const { descriptor, pod } of this.files.values()) {
      // This continues where the last read ended.
      const text = readFileSync(descriptor, 'utf8');
      if (text === '') continue;
      appendFileSync(path.join(this.folder, `${pod}.log`), text);
      this.bugs.push(...text.split('\n').flatMap((line) => (line.includes('"stack":[') ? `${pod}: ${line}` : [])));
    }
  }
}
