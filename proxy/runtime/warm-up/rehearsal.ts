// The first part of a warm-up: a small rush, with refusals and with clients that leave. V8 discards compiled code at the
// first branch that has never run. The first refusals of a real rush would therefore slow the whole request path down,
// just when the thread can least afford it.

import { setTimeout as delay } from 'node:timers/promises';
import type { Backlog } from '#proxy/listeners/overload/backlog.ts';
import type { WarmUpPeers } from './peers.ts';

const clientCount = 8;
/** V8 only starts to record which branches of a function run after several calls. */
const rounds = 3;
/** Enough for requests to reach the server. */
const hangMs = 10;

/** `port` leads through all data planes that `backlogs` belong to. Returns the number of refused requests. */
export async function rehearseRush(peers: WarmUpPeers, port: number, backlogs: readonly Backlog[]): Promise<number> {
  const clients = Array.from({ length: clientCount }, () => peers.openClient(port));
  let refused = 0;
  const askTogether = async (): Promise<void> => {
    for (let round = 0; round < rounds; round++) {
      const statuses = await Promise.all(clients.map((client) => client.ask()));
      refused += statuses.filter((status) => status === 503).length;
    }
  };
  await askTogether();
  // One plane at a time, because an overloaded plane passes too little on to overload the next one.
  for (const backlog of backlogs) {
    using _overloaded = backlog.rehearseOverload();
    await askTogether();
  }
  peers.hangs = true;
  for (const client of clients) void client.ask();
  await delay(hangMs);
  for (const client of clients) client.leave();
  await delay(hangMs);
  peers.hangs = false;
  return refused;
}
