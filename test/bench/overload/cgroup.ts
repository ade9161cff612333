// A control group with a CPU quota, a memory limit or both, as a container has. It needs root.

import { existsSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Peer } from '../peers/peer.ts';

const root = '/sys/fs/cgroup';
const isVersion2 = existsSync(`${root}/cgroup.controllers`);

type Controller = 'cpu' | 'memory';

export class Cgroup implements AsyncDisposable {
  /** The CPU quota, or null. */
  millicores: number | null = null;
  /** Version 2 has one folder for all controllers. */
  private readonly folders: Partial<Record<Controller, string>> = {};

  constructor(...controllers: Controller[]) {
    const unified = isVersion2 ? mkdtempSync(`${root}/easegress-test-`) : null;
    for (const each of controllers) this.folders[each] = unified ?? mkdtempSync(`${root}/${each}/easegress-test-`);
  }

  /** A command that follows these words starts inside the group. */
  get prefix(): string[] {
    const entries = Object.values(this.folders).map((folder) => `echo $$ > ${folder}/cgroup.procs`);
    return ['sh', '-c', `${entries.join(' && ')} && exec "$@"`, 'sh'];
  }

  /** Returns a gateway that starts inside the group. */
  around(peer: Peer): Peer {
    return { ...peer, prepare: (args) => [...this.prefix, ...peer.prepare(args)] };
  }

  /** Null lifts the quota. */
  limitCpu(millicores: number | null): void {
    this.millicores = millicores;
    const micros = millicores === null ? null : millicores * 100;
    if (isVersion2) writeFileSync(`${this.folders.cpu}/cpu.max`, `${micros ?? 'max'} 100000`);
    else writeFileSync(`${this.folders.cpu}/cpu.cfs_quota_us`, String(micros ?? -1));
  }

  limitMemory(mebibytes: number): void {
    writeFileSync(
      `${this.folders.memory}/${isVersion2 ? 'memory.max' : 'memory.limit_in_bytes'}`,
      String(mebibytes * 2 ** 20),
    );
  }

  /** How many processes the kernel has killed for exceeding the memory limit. */
  get kills(): number {
    const events = readFileSync(
      `${this.folders.memory}/${isVersion2 ? 'memory.events' : 'memory.oom_control'}`,
      'utf8',
    );
    return Number(/^oom_kill (\d+)/m.exec(events)?.[1]);
  }

  /** The processes must have ended. The kernel needs a moment to notice that. */
  async [Symbol.asyncDispose](): Promise<void> {
    await sleep(500);
    for (const folder of new Set(Object.values(this.folders))) rmdirSync(folder);
  }
}
