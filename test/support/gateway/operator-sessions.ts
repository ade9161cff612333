// Measures how long proxies were without a session, according to the operators' debug pages.

import { setTimeout as sleep } from 'node:timers/promises';
import { debugPage, type Member } from './fleet.ts';

/** The longest time, in milliseconds, for which no operator had a session with `identity` during the action. */
export async function maxDisconnectedMs(
  operators: () => readonly Member[],
  identity: string,
  during: () => Promise<void>,
): Promise<number> {
  let [maxMs, since, acting] = [0, 0, true];
  const looking = (async () => {
    while (acting) {
      const here = await isHere(operators(), identity);
      const now = performance.now();
      if (here) since = 0;
      else if (since === 0) since = now;
      if (since !== 0) maxMs = Math.max(maxMs, now - since);
      await sleep(50);
    }
  })();
  try {
    await during();
  } finally {
    acting = false;
    await looking;
  }
  return maxMs;
}

export async function isHere(operators: readonly Member[], identity: string): Promise<boolean> {
  return (await sessionOf(operators, identity)) !== '';
}

/** The names of the proxy's open sessions. Empty if it has none. */
export async function sessionOf(operators: readonly Member[], identity: string): Promise<string> {
  const pages = await Promise.all(operators.map((one) => debugPage<Row[]>(one, 'sessions').catch(() => [])));
  const open = pages.flat().filter((row) => row.identity === identity && row.phase === 'open');
  return open.map(({ session }) => session).join();
}

interface Row {
  readonly session: string;
  readonly identity: string;
  readonly phase: string;
}
