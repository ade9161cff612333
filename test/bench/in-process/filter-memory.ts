// What many routes with many filters add to the memory of a proxy. A separate process builds them
// (filter-memory-process.ts), so that nothing else affects the measurement.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';

const routes = 10_000;

/** Resident megabytes of 10,000 routes with ten filters each. */
export async function measureFilterMemory(): Promise<number> {
  const program = path.join(import.meta.dirname, 'filter-memory-process.ts');
  const child = fork(program, [String(routes)], { execArgv: ['--expose-gc'], stdio: 'inherit' });
  const failed = once(child, 'exit').then(([code]): never => {
    throw new Error(`the process that builds the routes has ended with ${String(code)}`);
  });
  const [megabytes] = (await Promise.race([once(child, 'message'), failed])) as [number];
  failed.catch(() => undefined);
  return megabytes;
}
