import { setTimeout as sleep } from 'node:timers/promises';

/** Polls until `holds` is true. The timeout is generous and only detects hangs. */
export async function until(what: string, holds: () => Promise<boolean> | boolean, seconds = 60): Promise<void> {
  const end = performance.now() + seconds * 1000;
  while (performance.now() < end) {
    if (await holds()) return;
    await sleep(20);
  }
  throw new Error(`waited ${seconds} s until ${what}`);
}
