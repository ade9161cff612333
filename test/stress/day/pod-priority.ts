// A real node guarantees its Pods the CPU that they request, and its clients run elsewhere. Here the clients, the control
// plane and all nodes share a machine. By default, the scheduler gives all Pods of a node the weight of a single thread.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { placeOf, workerNumbers } from '#hack/cluster/workers.ts';

const root = '/sys/fs/cgroup';
/** The factor over the weight of an ordinary thread. */
const priority = 20;

/** Lets the Pods of all three nodes run before other processes. Their CPU limits still apply. */
export function favourPods(): void {
  const isVersion2 = existsSync(`${root}/cgroup.controllers`);
  for (const { groups } of workerNumbers.map(placeOf)) {
    const folder = `${isVersion2 ? root : `${root}/cpu`}/${groups}`;
    mkdirSync(folder, { recursive: true });
    if (isVersion2) writeFileSync(`${folder}/cpu.weight`, String(100 * priority));
    else writeFileSync(`${folder}/cpu.shares`, String(1024 * priority));
  }
}
