// Finds the product's processes in the Pods of this node. The node's namespace can see the processes of all Pods.

import { execFile } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { promisify } from 'node:util';

/** Cuts the Pod off as if its node had died: packets are dropped, not rejected. */
export async function silence(pod: string): Promise<void> {
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    const environment = await readFile(`/proc/${pid}/environ`, 'utf8').catch(() => '');
    if (!environment.split('\0').includes(`POD_NAME=${pod}`)) continue;
    await promisify(execFile)('nsenter', ['--target', pid, '--net', 'ip', 'link', 'set', 'eth0', 'down']);
    return;
  }
  throw new Error(`no process of the Pod ${pod} is on this machine`);
}

/** Returns the PIDs, limited to one Pod if `pod` is given. */
export async function processesOf(component: 'operator' | 'proxy', pod = ''): Promise<number[]> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  const flag = component === 'operator' ? '--pod-name=' : '--name=';
  const found = await Promise.all(
    pids.map(async (pid) => {
      const line = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
      const ours = line.includes(`\0/usr/bin/easegress\0${component}\0`);
      return ours && line.includes(`\0${flag}${pod}`) ? [Number(pid)] : [];
    }),
  );
  return found.flat();
}
