import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

/** Polls until `holds` is true. The timeout is generous and only detects hangs. */
export async function until(what: string, holds: () => Promise<boolean> | boolean, seconds = 60): Promise<void> {
  const end = performance.now() + seconds * 1000;
  while (performance.now() < end) {
    if (await holds()) return;
    await sleep(20);
  }
  throw new Error(`waited ${seconds} s until ${what}`);
}

/**
 * Lets the sockets of this thread handle what has been sent to them, for tests that have no event to wait for. A timer
 * alone is not enough: in a process that was kept off the CPU, it fires before any socket is polled.
 */
export async function settleSockets(): Promise<void> {
  await sleep(20);
  for (let turn = 0; turn < 10; turn++) await nextTurn();
}
