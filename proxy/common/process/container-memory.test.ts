import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it } from 'vitest';
import { openContainerMemory } from './container-memory.ts';

const version2 = {
  'memory.current': '1000\n',
  'memory.stat': 'anon 500\nfile 450\nshmem 50\ninactive_file 300\nactive_file 100\n',
};
const version1 = {
  'memory.usage_in_bytes': '1000\n',
  'memory.stat': 'inactive_file 1\nactive_file 1\ntotal_inactive_file 300\ntotal_active_file 100\n',
};

it.each([
  ['version 2 in a container', '0::/\n', '', version2],
  ['version 2 under systemd', '0::/system.slice/a.service\n', 'system.slice/a.service', version2],
  ['version 1 beside version 2', '4:memory:/a\n1:cpu:/\n0::/\n', 'memory/a', version1],
  ['version 1 in a container', '4:memory:/kubepods/a\n', 'memory', version1],
])("counts a container's memory without the pages of files: %s", (_, membership, folder, files) => {
  using mount = mkdtempDisposableSync(path.join(tmpdir(), 'cgroup-'));
  mkdirSync(path.join(mount.path, folder), { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(path.join(mount.path, folder, name), text);
  writeFileSync(path.join(mount.path, 'self'), membership);
  expect(openContainerMemory(mount.path, path.join(mount.path, 'self'))()).toBe(600);
});

it('counts the memory of the process without a cgroup, on Linux without the pages of files', () => {
  const bytes = openContainerMemory('/nowhere', '/nowhere')();
  expect(bytes).toBeGreaterThan(10 * 1024 * 1024);
  if (process.platform === 'linux') expect(bytes).toBeLessThan(process.memoryUsage.rss() - 10 * 1024 * 1024);
});
