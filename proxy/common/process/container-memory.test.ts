import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it } from 'vitest';
import { openContainerMemory } from './container-memory.ts';

const version2 = {
  'memory.max': '200000\n',
  'memory.high': '1000\n',
  'memory.current': '100000\n',
  'memory.stat': 'shmem 50\ninactive_file 20000\nactive_file 10000\nslab_reclaimable 10000\nslab_unreclaimable 70\n',
};
const version1 = {
  'memory.limit_in_bytes': '200000\n',
  'memory.soft_limit_in_bytes': '1000\n',
  'memory.usage_in_bytes': '100000\n',
  // Two sockets hold 10,240 bytes of this.
  'memory.kmem.usage_in_bytes': '20240\n',
  'memory.stat': 'inactive_file 1\nactive_file 1\ntotal_inactive_file 20000\ntotal_active_file 10000\n',
};

function mountGroups(membership: string, groups: Record<string, Record<string, string>>) {
  const mount = mkdtempDisposableSync(path.join(tmpdir(), 'cgroup-'));
  const write = (folder: string, files: Record<string, string>): void => {
    mkdirSync(path.join(mount.path, folder), { recursive: true });
    for (const [name, text] of Object.entries(files)) writeFileSync(path.join(mount.path, folder, name), text);
  };
  write('self', { cgroup: membership });
  write('self/net', { sockstat: 'sockets: used 2\n' });
  for (const [folder, files] of Object.entries(groups)) write(folder, files);
  return Object.assign(mount, { write, read: openContainerMemory(mount.path, path.join(mount.path, 'self')) });
}

it.each([
  ['version 2 in a container', '0::/\n', '', version2],
  ['version 2 under systemd', '0::/system.slice/a.service\n', 'system.slice/a.service', version2],
  ['version 1 beside version 2', '4:memory:/a\n1:cpu:/\n0::/\n', 'memory/a', version1],
  ['version 1 in a container', '4:memory:/kubepods/a\n', 'memory', version1],
])('reads the hard limit, and the memory that the kernel cannot reclaim: %s', (_, membership, folder, files) => {
  using groups = mountGroups(membership, { [folder]: files });
  expect(groups.read()).toEqual({ used: 60_000, limit: 200_000 });
});

it('follows a limit that changes, and keeps the last one while the file cannot be read', () => {
  using groups = mountGroups('0::/\n', { '': version2 });
  const limits = ['max\n', '900000\n', '70000\n', '', '9223372036854771712\n'].map((text) => {
    groups.write('', { 'memory.max': text });
    return groups.read().limit;
  });
  expect(limits).toEqual([Infinity, 900_000, 70_000, 70_000, Infinity]);
});

it("compares a parent's limit with the parent's usage, once the parent has less room", () => {
  using groups = mountGroups('0::/pod/a\n', { 'pod/a': version2, pod: { ...version2, 'memory.max': '500000\n' } });
  expect(groups.read()).toEqual({ used: 60_000, limit: 200_000 });
  groups.write('pod', { 'memory.current': '490000\n' });
  expect(groups.read()).toEqual({ used: 450_000, limit: 500_000 });
});

it('counts the memory of the process without memory.stat, on Linux without the pages of files', () => {
  using groups = mountGroups('0::/\n', { '': { 'memory.max': '200000\n', 'memory.current': '1\n' } });
  const { used, limit } = groups.read();
  expect(limit).toBe(200_000);
  expect(used).toBeGreaterThan(10 * 1024 * 1024);
  if (process.platform === 'linux') expect(used).toBeLessThan(process.memoryUsage.rss() - 10 * 1024 * 1024);
});

it('finds no limit without a cgroup', () => {
  expect(openContainerMemory('/nowhere', '/nowhere')().limit).toBe(Infinity);
});
