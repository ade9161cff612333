// Runs the request path of a new data thread until V8 has compiled it, so that the first clients do not wait for that.
//
//   client ─▶ data plane with an HTTPServer ─▶ data plane with an Ingress ─▶ server      all on loopback, in this thread
//
// These data planes share only code with the one that serves users: they have their own units, counters and limits, and
// their logs are discarded. There are two, because V8 would otherwise tie the code to the callbacks of a single plane.
//
// Users' filters and HTTP/3 stay cold. Two further steps were left out on purpose:
// - A lower priority for V8's compiler threads cuts the p99 of the first seconds to a third on one core, but a saturated proxy
//   would starve those threads.
// - Sidecars are not warmed up, because each would need the compilers' memory even if it is never busy.

import { devNull } from 'node:os';
import { runLater } from '#proxy/common/process/clock.ts';
import { firstPageBytes, firstSlot } from '#proxy/common/process/metrics/series.ts';
import { createAddressTable } from '#proxy/listeners/address-slots.ts';
import { createClientCounters } from '#proxy/listeners/client-slots.ts';
import { Backlog } from '#proxy/listeners/overload/backlog.ts';
import { wordsFor } from '#proxy/listeners/stats.ts';
import { createArena } from '#proxy/runtime/threads/shared-arena.ts';
import { connectionsKey } from '#proxy/runtime/threads/shared-memory.ts';
import type { DataPlane } from '#proxy/runtime/threads/thread-host.ts';
import type { ThreadFeature } from '#proxy/runtime/worker/thread-feature.ts';
import type { ThreadStart } from '#proxy/runtime/worker/thread-settings.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { WarmUpPeers } from './peers.ts';
import { rehearseRush } from './rehearsal.ts';
import { type WarmUpGateway, warmUpName, warmUpUnits } from './units.ts';

export interface WarmUpRequest {
  readonly usesTls: boolean;
  readonly maxMs: number;
  readonly maxRequests: number;
}

export interface WarmUpResult {
  readonly requests: number;
  /** The requests that were refused on purpose, to warm up the code that sheds load. */
  readonly refused: number;
  readonly error: string | null;
}

export interface WarmUpDeps {
  /** The settings of the data plane that serves users. */
  readonly start: ThreadStart;
  readonly startPlane: (start: ThreadStart, feature: ThreadFeature, backlog: Backlog) => DataPlane;
  /** Clients that do not wait for readiness end the warm-up, which would only delay them. */
  readonly hasClients: () => boolean;
}

const clients = 4;

/** Never rejects. When it resolves, all its sockets are closed. */
export async function warmUp({ usesTls, maxMs, maxRequests }: WarmUpRequest, deps: WarmUpDeps): Promise<WarmUpResult> {
  const peers = new WarmUpPeers();
  let refused = 0;
  try {
    await using cleanup = new AsyncDisposableStack();
    const timeout = new Promise<void>((resolve) => cleanup.defer(runLater(maxMs, resolve)));
    using _peers = peers;
    await peers.listen();
    const isolated = { ...deps, start: isolatedSettings(deps.start) };
    let { port } = peers.server;
    const backlogs: Backlog[] = [];
    for (const kind of ['Ingress', 'HTTPServer'] as const) {
      const backlog = new Backlog(true);
      backlogs.push(backlog);
      port = await openHop({ kind, address: peers.server.host, serverPort: port, usesTls }, backlog, isolated, cleanup);
    }
    const runClient = async (): Promise<void> => {
      while (peers.server.listening && peers.answered < maxRequests && !deps.hasClients())
        await peers.sendRequests(port);
    };
    const runAll = async (): Promise<void> => {
      if (!deps.hasClients()) refused = await rehearseRush(peers, port, backlogs);
      await Promise.all(Array.from({ length: clients }, runClient));
    };
    await Promise.race([runAll(), timeout]);
    return { requests: peers.answered, refused, error: null };
  } catch (error) {
    return { requests: peers.answered, refused, error: messageOf(error) };
  }
}

/** Starts a data plane, and returns the port that the system chose for its listener. */
async function openHop(
  hop: WarmUpGateway,
  backlog: Backlog,
  deps: WarmUpDeps,
  cleanup: AsyncDisposableStack,
): Promise<number> {
  let port = 0;
  const readPort: ThreadFeature = () => ({ transport: (_content, { address }) => void (port = address.port) });
  const plane = deps.startPlane(deps.start, readPort, backlog);
  cleanup.defer(async () => {
    await plane.drain(0, 0);
  });
  const upserts = warmUpUnits(hop);
  const listener = warmUpName('listener', hop);
  const rejected = await plane.prepare({
    change: { version: '', upserts, removes: [] },
    resolved: {},
    shared: [
      { key: connectionsKey + listener, buffer: new SharedArrayBuffer(wordsFor(1) * Int32Array.BYTES_PER_ELEMENT) },
    ],
    series: Object.fromEntries(upserts.map(({ name }, index) => [name, firstSlot + index])),
    addresses: { [listener]: { host: hop.address, port: 0 } },
  });
  plane.commit(rejected);
  if (rejected.length > 0) throw new Error(rejected[0]?.diagnostics[0]?.message);
  return port;
}

/** Names each setting that is taken over, so that a new exporter or limit cannot see the warm-up by accident. */
function isolatedSettings(start: ThreadStart): ThreadStart {
  return {
    index: 0,
    reusePort: false,
    graceMs: 0,
    firstPage: new SharedArrayBuffer(firstPageBytes),
    arena: createArena(0, 0),
    // Without a limit per address, the table needs no counters.
    addresses: createAddressTable(0),
    clients: createClientCounters(1),
    // The pools of the warm-up do not buffer requests.
    bodyBuffer: start.bodyBuffer,
    restrictUpstreams: false,
    allowUpstreams: [],
    accessLog: start.accessLog === 'off' ? 'off' : devNull,
    accessLogFormat: start.accessLogFormat,
    maxClients: start.maxClients,
    trustedPeers: start.trustedPeers,
    requestIds: start.requestIds ?? true,
    upstreamIdle: start.upstreamIdle ?? 0,
    ticketSecret: start.ticketSecret,
    selfMade: start.selfMade,
    // No unit of the warm-up has a Cache filter.
    cache: start.cache,
  };
}
