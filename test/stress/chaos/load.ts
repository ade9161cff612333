// The clients of the chaos run. Each kind counts the requests that it sent, and those that were correct, cut off or
// wrong.

import { Agent, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { WebSocket } from 'ws';
import { expectedBody, slowByte } from './origin.ts';
import { event } from './socket-event.ts';
import { newTally, note, one, type Tally } from './tally.ts';

export interface LoadPlan {
  readonly port: number;
  readonly keepAlive: number;
  readonly perRequest: number;
  readonly webSockets: number;
  readonly downloads: number;
  /** Pause between two requests of one client, so that the load does not saturate the CPU. */
  readonly pauseMs: number;
  readonly signal: AbortSignal;
  /**
   * True while cut connections are expected because a process was killed. The client then retries without counting it.
   */
  readonly forgiving: () => boolean;
}

/** Runs all clients until the signal fires and each has finished its current request. */
export async function runLoad(
  plan: LoadPlan,
): Promise<Record<'keepAlive' | 'perRequest' | 'webSockets' | 'downloads', Tally>> {
  const tallies = { keepAlive: newTally(), perRequest: newTally(), webSockets: newTally(), downloads: newTally() };
  const clients = [
    ...times(plan.keepAlive, (i) =>
      requests(plan, tallies.keepAlive, i, new Agent({ keepAlive: true, maxSockets: 1 })),
    ),
    ...times(plan.perRequest, (i) => requests(plan, tallies.perRequest, i + 10_000, null)),
    ...times(plan.webSockets, () => messages(plan, tallies.webSockets)),
    ...times(plan.downloads, () => downloads(plan, tallies.downloads)),
  ];
  await Promise.all(clients);
  return tallies;
}

function times(count: number, start: (i: number) => Promise<void>): Promise<void>[] {
  return Array.from({ length: count }, (_, i) => start(i));
}

async function requests(plan: LoadPlan, tally: Tally, seed: number, agent: Agent | null): Promise<void> {
  for (let n = seed; !plan.signal.aborted; n += 7919) {
    const key = n % 100_000;
    const body = key % 5 === 0 ? expectedBody(key) : null;
    await one(tally, plan.forgiving, async () => {
      const got = await exchange(plan.port, body === null ? `/k/${key}` : '/echo', body, agent);
      return got.status === 200 && got.body === expectedBody(key)
        ? null
        : `status ${got.status}, ${got.body.length} bytes for ${key}`;
    });
    await sleep(plan.pauseMs);
  }
  agent?.destroy();
}

async function messages(plan: LoadPlan, tally: Tally): Promise<void> {
  while (!plan.signal.aborted) {
    const socket = new WebSocket(`ws://127.0.0.1:${plan.port}/ws`);
    try {
      await event(socket, 'open');
      for (let n = 0; !plan.signal.aborted; n++) {
        await one(tally, plan.forgiving, async () => {
          const text = expectedBody(n % 1000);
          const answered = event(socket, 'message');
          socket.send(text);
          return String(await answered) === text ? null : 'the echo differs';
        });
        await sleep(50);
        // A socket that has closed in the meantime has already reported it, and would never respond.
        if (socket.readyState !== WebSocket.OPEN) break;
      }
    } catch (error) {
      if (!plan.forgiving()) note(tally, 'reset', `WebSocket: ${String(error)}`);
      await sleep(100);
    } finally {
      socket.removeAllListeners();
      socket.on('error', () => undefined);
      socket.close();
    }
  }
}

async function downloads(plan: LoadPlan, tally: Tally): Promise<void> {
  const bytes = 256 * 1024;
  while (!plan.signal.aborted) {
    await one(tally, plan.forgiving, async () => {
      const got = await exchange(plan.port, `/slow/${bytes}`, null, null);
      return isDownload(got.body, bytes) ? null : `a download of ${got.body.length} bytes`;
    });
  }
}

function isDownload(text: string, bytes: number): boolean {
  if (text.length !== bytes) return false;
  for (let at = 0; at < bytes; at++) if (text.charCodeAt(at) !== slowByte(at)) return false;
  return true;
}

function exchange(
  port: number,
  target: string,
  body: string | null,
  agent: Agent | null,
): Promise<{ status: number; body: string }> {
  return new Promise((resolve, reject) => {
    const sending = request(
      {
        host: '127.0.0.1',
        port,
        path: target,
        method: body === null ? 'GET' : 'POST',
        agent: agent ?? false,
        headers: { host: 'chaos.test' },
      },
      (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('end', () => resolve({ status: response.statusCode ?? 0, body: Buffer.concat(chunks).toString() }));
        response.on('error', reject);
        response.on('aborted', () => reject(new Error('the response was cut off')));
      },
    );
    sending.setTimeout(60_000, () => sending.destroy(new Error('no answer within 60 s')));
    sending.on('error', reject);
    sending.end(body ?? undefined);
  });
}
