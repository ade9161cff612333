// What differs between the machines on which the gateway runs: a home folder, a CPU limit and IPv6 may each be absent.

import { homedir } from 'node:os';
import { codeOf } from '../primitives/errors.ts';
import { readOptionalFile } from './optional-file.ts';

/** A user without `HOME` and without an entry in /etc/passwd gets `/`, as container runtimes would set it. */
export function homeFolder(): string {
  try {
    return homedir();
  } catch {
    return '/';
  }
}

/** The container's CPU quota in CPUs, from cgroup version 2 or 1. Infinite if there is none. */
export function cpuLimit(mount = '/sys/fs/cgroup'): number {
  const read = (file: string): string => readOptionalFile(`${mount}/${file}`);
  const text = read('cpu.max') || `${read('cpu/cpu.cfs_quota_us')} ${read('cpu/cpu.cfs_period_us')}`;
  const [quota, period] = text.split(' ');
  const limit = Number(quota) / Number(period);
  return limit > 0 ? limit : Number.POSITIVE_INFINITY;
}

/** Binds a TCP server. An empty `host` means all addresses: of both families, or of IPv4 on a kernel without IPv6. */
export async function bindServer<T>(host: string, bind: (host: string) => Promise<T>): Promise<T> {
  try {
    return await bind(host || '::');
  } catch (error) {
    // Kernels and sandboxes refuse IPv6 with various codes. If another process has the port for IPv6, binding IPv4 alone
    // would hide the conflict.
    if (host !== '' || codeOf(error) === 'EADDRINUSE') throw error;
    return bind('0.0.0.0');
  }
}
