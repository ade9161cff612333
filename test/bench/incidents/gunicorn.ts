// A Pod that is a real gunicorn with its default kind of worker. Each worker serves one request at a time and then closes the
// connection, and further connections wait in the kernel's listen queue.

import { execFileSync, spawn } from 'node:child_process';
import path from 'node:path';
import { until } from '#test/support/until.ts';
import { accepts, endProcess } from '../processes.ts';
import { podPort } from './pod.ts';
import type { GunicornSettings } from './scenarios.ts';

const installer = path.join(import.meta.dirname, '../../../hack/install/test-servers/django.sh');

/** Disposal waits until gunicorn has exited, because the next batch of incidents listens on the same address. */
export async function startGunicorn(address: string, { workers, backlog }: GunicornSettings): Promise<AsyncDisposable> {
  // The network namespace has no way out, so the installer only works if hack/install/bench-peers.sh has run it before.
  const packages = execFileSync('bash', [installer], { encoding: 'utf8' }).trim();
  const flags = [
    `--bind=${address}:${podPort}`,
    `--workers=${workers}`,
    `--backlog=${backlog}`,
    '--log-level=critical',
  ];
  const child = spawn('python3', ['-B', '-m', 'gunicorn', ...flags, 'pages'], {
    env: { ...process.env, PYTHONPATH: `${packages}:${import.meta.dirname}` },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  await until(`gunicorn listens on ${address}`, () => accepts(podPort, address));
  // After SIGTERM, the workers would first finish their slow requests.
  return { [Symbol.asyncDispose]: () => endProcess(child, 'SIGINT') };
}
