// The memory that counts towards the limit of the process's container, read from its cgroup (version 1 or 2). Pages of
// files are left out, because the kernel reclaims them before it kills a process. Files in tmpfs do count.

import { existsSync } from 'node:fs';
import { readOptionalFile } from './optional-file.ts';

/** For each version: its line in /proc/self/cgroup, its folder, its file of the usage, and the prefix in memory.stat. */
const layouts = [
  { line: /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m, root: '/memory', usage: 'memory.usage_in_bytes', prefix: 'total_' },
  { line: /^0::(.*)$/m, root: '', usage: 'memory.current', prefix: '' },
] as const;

/** Returns a function that reads the bytes in use. Without a cgroup, it reads the memory of the process. */
export function openContainerMemory(mount = '/sys/fs/cgroup', membership = '/proc/self/cgroup'): () => number {
  const groups = readOptionalFile(membership);
  for (const { line, root, usage, prefix } of layouts) {
    const path = line.exec(groups)?.[1];
    if (path === undefined) continue;
    // A container without a cgroup namespace sees its path on the host, but has its own cgroup mounted as the root.
    const folder = [mount + root + path, mount + root].find((each) => existsSync(`${each}/${usage}`));
    if (folder === undefined) continue;
    const filePages = new RegExp(`^${prefix}(?:in)?active_file (\\d+)$`, 'gm');
    let bytes = 0;
    return () => {
      const [total, stat] = [readOptionalFile(`${folder}/${usage}`), readOptionalFile(`${folder}/memory.stat`)];
      // Reading fails while the process is out of file descriptors. The last value then stands.
      if (total === '' || stat === '') return bytes;
      bytes = [...stat.matchAll(filePages)].reduce((rest, [, size]) => rest - Number(size), Number(total));
      return bytes;
    };
  }
  return openProcessMemory();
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
