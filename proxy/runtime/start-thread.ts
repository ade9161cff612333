// Starts a data thread: its data plane, its warm-up and the upkeep of its heap. Without data threads, the main thread
// starts the same data plane.

import { parentPort, workerData } from 'node:worker_threads';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { ClientSlots } from '#proxy/listeners/client-slots.ts';
import { Backlog } from '#proxy/listeners/overload/backlog.ts';
import { SeriesPages } from '#proxy/common/process/metrics/series.ts';
import { compactAfterWarmUp, trimFirstUnits } from '#proxy/common/process/v8/after-load.ts';
import { shrinkThreadAtRest } from '#proxy/common/process/v8/at-rest.ts';
import { collectAfterBursts } from '#proxy/common/process/v8/burst-watch.ts';
import { SmallChanges } from '#proxy/common/process/v8/small-changes.ts';
import { logBugsTo, containRejections } from '#proxy/common/process/contain.ts';
import { type SentMessage, unpackedMessage } from './threads/packed-message.ts';
import { hostDataPlane, type DataPlane } from './threads/thread-host.ts';
import type { FromThread } from './threads/thread-messages.ts';
import { warmUp, type WarmUpRequest } from './warm-up/warm-up.ts';
import { originSockets } from '#proxy/upstream/connections/origin-memory.ts';
import type { ThreadFeature } from './worker/thread-feature.ts';
import type { ThreadStart } from './worker/thread-settings.ts';
import { assemblePlane, countCachedNames, logThrough } from './worker/thread.ts';

/**
 * Node cuts small buffers from a shared block, which stays in memory for as long as any of those buffers. Each TLS
 * connection to a server keeps such a buffer, with its ALPN names, and with Node 26's default would keep 64 KiB.
 */
const bufferPoolBytes = 8 * 1024;

/** Runs a worker. An uncaught error ends it, and the main thread starts a new one. */
export function runThread(features: readonly ThreadFeature[]): void {
  const port = parentPort;
  if (port === null) throw new Error('only the main thread can start a data thread');
  const answer = (message: FromThread): void => port.postMessage(message);
  logBugsTo(logThrough(answer));
  containRejections();
  const start = workerData as ThreadStart;
  const clients = new ClientSlots(start.maxClients, start.clients);
  const plane = withHeapUpkeep(startPlane(start, answer, features), () => {
    trimFirstUnits();
    shrinkThreadAtRest();
    collectAfterBursts(() => clients.open / (start.count ?? 1) + originSockets());
  });
  const receive = hostDataPlane(plane, answer);
  port.on('message', (message: SentMessage) => receive(unpackedMessage(message)));
  answer({ type: 'ready' });
}

/** Starts the data plane that serves users. */
export function startPlane(
  start: ThreadStart,
  answer: (message: FromThread) => void,
  features: readonly ThreadFeature[],
): DataPlane {
  Buffer.poolSize = bufferPoolBytes;
  memoryBudget.limit = start.memoryBudget ?? Number.POSITIVE_INFINITY;
  memoryBudget.share = (memoryBudget.limit * (start.memoryShare ?? 100)) / 100;
  // The cache belongs to the thread, so the planes of the warm-up must not report its size.
  countCachedNames(new SeriesPages(start.firstPage).thread);
  const plane = assemblePlane(start, answer, features, new Backlog(start.earlyRefusal ?? true));
  const clients = new ClientSlots(start.maxClients, start.clients);
  const hasClients = (): boolean => clients.open > 0;
  plane.answers['warmUp'] = (request: WarmUpRequest) =>
    warmUp(request, {
      start,
      startPlane: (isolated, feature, backlog) => assemblePlane(isolated, () => {}, [feature], backlog),
      hasClients,
    }).finally(() => compactAfterWarmUp(hasClients));
  return plane;
}

/** Calls `onLoaded` once, when the thread has applied its first units, and frees the memory that later changes leave. */
function withHeapUpkeep(plane: DataPlane, onLoaded: () => void): DataPlane {
  const smallChanges = new SmallChanges();
  let version = '';
  let changedUnits = 0;
  let isLoaded = false;
  return {
    ...plane,
    prepare(step) {
      ({ version } = step.change);
      // The units of a large change arrive as an iterator. They are built together, so they leave no sparse pages.
      changedUnits = Array.isArray(step.change.upserts) ? step.change.upserts.length : 0;
      return plane.prepare(step);
    },
    commit(rejected) {
      plane.commit(rejected);
      if (isLoaded) return smallChanges.add(changedUnits);
      isLoaded = version !== '';
      if (isLoaded) setImmediate(onLoaded);
    },
  };
}
