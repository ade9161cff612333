// A control group with a CPU quota or a memory limit, as a container has. It needs root.

import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Peer } from '../peers/peer.ts';

const root = '/sys/fs/cgroup';
const isVersion2 = existsSync(`${root}/cgroup.controllers`);
let groups = 0;

export class Cgroup implements AsyncDisposable {
  /** The CPU quota, or null. */
  millicores: number | null = null;
  private readonly folder: string;

  constructor(controller: 'cpu' | 'memory') {
    this.folder = `${isVersion2 ? root : `${root}/${controller}`}/easegress-bench-${process.pid}-${groups++}`;
    mkdirSync(this.folder);
  }

  /** Returns a gateway that starts inside the group. */
  around(peer: Peer): Peer {
    const enter = ['sh', '-c', `echo $$ > ${this.folder}/cgroup.procs && exec "$@"`, 'sh'];
    return { ...peer, prepare: (args) => [...enter, ...peer.prepare(args)] };
  }

  /** Null lifts the quota. */
  limitCpu(millicores: number | null): void {
    this.millicores = millicores;
    const micros = millicores === null ? null : millicores * 100;
    if (isVersion2) writeFileSync(`${this.folder}/cpu.max`, `${micros ?? 'max'} 100000`);
    else writeFileSync(`${this.folder}/cpu.cfs_quota_us`, String(micros ?? -1));
  }

  limitMemory(mebibytes: number): void {
    writeFileSync(`${this.folder}/${isVersion2 ? 'memory.max' : 'memory.limit_in_bytes'}`, String(mebibytes * 2 ** 20));
  }

  /** How many processes the kernel has killed for exceeding the memory limit. */
  get kills(): number {
    const events = readFileSync(`${this.folder}/${isVersion2 ? 'memory.events' : 'memory.oom_control'}`, 'utf8');
    return Number(/^oom_kill (\d+)/m.exec(events)?.[1]);
  }

  /** The processes must have ended. The kernel needs a moment to notice that. */
  async [Symbol.asyncDispose](): Promise<void> {
    await sleep(500);
    rmdirSync(this.folder);
  }
}
