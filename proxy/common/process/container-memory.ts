// The hard memory limit of the process's container and the memory that counts towards it, read from its cgroup (version 1
// or 2). The limit is read each time, because Kubernetes resizes Pods in place. Pages of files and the kernel's caches
// are left out, because the kernel reclaims them before it kills a process. Files in tmpfs do count.

import { existsSync } from 'node:fs';
import { readOptionalFile } from './optional-file.ts';

/** In bytes. Without a limit, `limit` is infinite and `used` is the resident size of the process. */
export interface MemoryUsage {
  readonly used: number;
  readonly limit: number;
}

/** For each version: its line in /proc/self/cgroup, its folder, its files, and the reclaimable parts in memory.stat. */
const layouts = [
  {
    line: /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m,
    root: '/memory',
    limit: 'memory.limit_in_bytes',
    usage: 'memory.usage_in_bytes',
    reclaimable: /^total_(?:in)?active_file (\d+)$/gm,
  },
  {
    line: /^0::(.*)$/m,
    root: '',
    limit: 'memory.max',
    usage: 'memory.current',
    reclaimable: /^(?:(?:in)?active_file|slab_reclaimable) (\d+)$/gm,
  },
] as const;

/** The kernel's memory for an open socket, without its buffers. */
const bytesOfSocket = 5 * 1024;

/** Returns a function that reads the usage. Of the process's cgroup and its parents, the one with the least room counts. */
export function openContainerMemory(mount = '/sys/fs/cgroup', proc = '/proc/self'): () => MemoryUsage {
  const groups = openGroups(mount, proc);
  const roomOf = ({ used, limit }: MemoryUsage): number => limit - used;
  return () => {
    const [tightest] = groups.flatMap((read) => read() ?? []).sort((a, b) => roomOf(a) - roomOf(b));
    return tightest ?? { used: residentBytes(), limit: Number.POSITIVE_INFINITY };
  };
}

/** The lowest limit of the process's cgroup and its parents, in bytes; Infinity = none or unknown. */
export function memoryLimit(): number {
  return Math.min(...openGroups('/sys/fs/cgroup', '/proc/self').flatMap((read) => read()?.limit ?? []));
}

function openGroups(mount: string, proc: string): (() => MemoryUsage | null)[] {
  const membership = readOptionalFile(`${proc}/cgroup`);
  return layouts.flatMap((layout) => {
    // A container without a cgroup namespace sees its path on the host, but has its own cgroup mounted as the root.
    const names = layout.line.exec(membership)?.[1]?.replace(/\/$/, '').split('/') ?? [];
    return names
      .map((_, depth) => mount + layout.root + names.slice(0, depth + 1).join('/'))
      .filter((folder) => existsSync(`${folder}/${layout.limit}`))
      .map((folder) => openGroup(folder, layout, proc));
  });
}

/** The result returns null while the group has no limit. */
function openGroup(folder: string, layout: (typeof layouts)[number], proc: string): () => MemoryUsage | null {
  const read = (file: string): string => readOptionalFile(`${folder}/${file}`);
  // Sandboxes such as gVisor have no statistics, and their usage includes the pages of files.
  const processBytes = existsSync(`${folder}/memory.stat`) ? null : openProcessMemory();
  // Reading fails while the process is out of file descriptors. The last result then stands.
  let last: MemoryUsage | null = null;
  return () => {
    const limit = Number(read(layout.limit));
    if (limit === 0) return last;
    // Without a limit, the file holds `max` or an impossibly large number.
    if (!Number.isSafeInteger(limit)) return (last = null);
    if (processBytes !== null) return (last = { used: processBytes(), limit });
    const [total, stat] = [read(layout.usage), read('memory.stat')];
    if (total === '' || stat === '') return last;
    let used = [...stat.matchAll(layout.reclaimable)].reduce((rest, [, size]) => rest - Number(size), Number(total));
    if (layout === layouts[0]) used -= kernelCaches(Number(read('memory.kmem.usage_in_bytes')), proc);
    return (last = { used, limit });
  };
}

/** Version 1 only reports the sum of the kernel's memory. In a proxy, nearly all that sockets do not hold is cache. */
function kernelCaches(kernelBytes: number, proc: string): number {
  const sockets = /^sockets: used (\d+)/.exec(readOptionalFile(`${proc}/net/sockstat`))?.[1];
  return sockets === undefined ? 0 : Math.max(0, kernelBytes - Number(sockets) * bytesOfSocket);
}

/** The resident size without the pages of files, which are 58 MB of Node's code. Only Linux tells the two apart. */
function openProcessMemory(): () => number {
  let fileBytes = 0;
  return () => {
    const kibibytes = /^RssFile:\s+(\d+) kB$/m.exec(readOptionalFile('/proc/self/status'))?.[1];
    if (kibibytes !== undefined) fileBytes = Number(kibibytes) * 1024;
    return residentBytes() - fileBytes;
  };
}

let resident = 0;

/** The resident size of the process. */
export function residentBytes(): number {
  try {
    resident = process.memoryUsage.rss();
  } catch {
    // The process is out of file descriptors, so the last value stands.
  }
  return resident;
}
