import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import { codeOf } from '../primitives/errors.ts';
import { bindServer, cpuLimit } from './machine.ts';

it.each<[Record<string, string>, number]>([
  [{ 'cpu.max': '250000 100000' }, 2.5],
  [{ 'cpu.max': 'max 100000' }, Infinity],
  [{ 'cpu/cpu.cfs_quota_us': '50000', 'cpu/cpu.cfs_period_us': '100000' }, 0.5],
  [{ 'cpu/cpu.cfs_quota_us': '-1', 'cpu/cpu.cfs_period_us': '100000' }, Infinity],
  [{}, Infinity],
])('reads %j as a limit of %d CPUs', (files, limit) => {
  using mount = mkdtempDisposableSync(`${tmpdir()}/cgroup-`);
  mkdirSync(`${mount.path}/cpu`);
  for (const [name, text] of Object.entries(files)) writeFileSync(`${mount.path}/${name}`, `${text}\n`);
  expect(cpuLimit(mount.path)).toBe(limit);
});

it.each([
  ['', '', '::'],
  ['', 'EAFNOSUPPORT', '0.0.0.0'],
  ['', 'EADDRINUSE', 'EADDRINUSE'],
  ['::1', 'EAFNOSUPPORT', 'EAFNOSUPPORT'],
])('binds the host "%s" where IPv6 gives "%s": %s', async (host, code, expected) => {
  const bind = (address: string): Promise<string> =>
    code !== '' && address.includes(':')
      ? Promise.reject(Object.assign(new Error(code), { code }))
      : Promise.resolve(address);
  expect(await bindServer(host, bind).catch(codeOf)).toBe(expected);
});
