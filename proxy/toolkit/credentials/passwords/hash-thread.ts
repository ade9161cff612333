// A thread that verifies passwords against slow hashes. bcrypt takes 80 ms each, which would block a data thread.
// Started by slow-hashes.ts; in a bundle, through the command's own entry point.

import { setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { isPassword } from './password-hash.ts';

/** Distinguishes this thread from others that run the same bundle. */
export const hashThreadRole = 'easegress-hash-thread';

export interface HashQuestion {
  readonly password: string;
  readonly stored: string;
}

export function runHashThread(): void {
  const port = parentPort;
  if (port === null) throw new Error('only a data thread can start a hashing thread');
  // On Linux this only lowers the priority of the calling thread, so that traffic goes first.
  if (process.platform === 'linux') setPriority(10);
  port.on('message', ({ password, stored }: HashQuestion) => port.postMessage(isPassword(password, stored)));
}

// When run from source, this file is the thread's entry point. In a bundle, the command's entry point starts the
// thread.
const isEntry = import.meta.url.endsWith('.ts') && (workerData as { role?: string } | null)?.role === hashThreadRole;
if (isEntry) runHashThread();
