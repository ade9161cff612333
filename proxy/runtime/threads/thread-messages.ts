// Messages between the main thread and a data thread. The main thread decides, and the data threads serve.
//
//   main                      thread
//                       ◀───  ready
//   prepare{id, change} ───▶
//                       ◀───  prepared{id, rejected}      every thread
//   commit{id, rejected} ──▶                              the union of what any thread rejected
//                       ◀───  committed{id}
//   live, resolved      ───▶                              in place, no answer
//   drain{deadline}     ───▶
//                       ◀───  drained{cut}

import type { Segment } from '#proxy/toolkit/cache/store/memory.ts';
import type { FleetValues, TopicName } from '#proxy/common/contract/reports/fleet-topics.ts';
import type { UnitState } from '#proxy/common/contract/reports/live-state.ts';
import type { MeshCredentials } from '#proxy/common/contract/mesh-identity.ts';
import type { LiveChange, Rejection, UnitChange } from '#proxy/common/contract/messages.ts';
import type { TableRequest } from '#proxy/common/contract/reports/shared-data.ts';
import type { Cut } from '#proxy/protocols/exchange/cut.ts';
import type { TicketSecret } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import type { LogFields, LogLevel } from '#proxy/common/process/log.ts';
import type { ServerFailures } from '#proxy/upstream/health/failure-tally.ts';
import type { Ejection } from '#proxy/upstream/health/outliers.ts';

/** Addresses that main resolved for names in static server URLs. An empty list = does not resolve. */
export type ResolvedNames = Readonly<Record<string, readonly string[]>>;

/** Shared memory that main hands out: metrics and cross-thread counters. */
export interface SharedBlock {
  readonly key: string;
  readonly buffer: SharedArrayBuffer;
}

/** Where a listener actually binds, with the port offset added and port 0 resolved. */
export interface BindAddress {
  /** `` = all addresses. */
  readonly host: string;
  readonly port: number;
}

/** All endpoints that fail the health check of some pools, or one that a thread has ejected. */
export type ServerNews =
  | { readonly upstreams: readonly string[]; readonly unhealthy: readonly string[] }
  | { readonly upstream: string; readonly ejection: Ejection };

/** Everything a thread needs for one change. */
export interface PrepareStep {
  readonly change: UnitChange;
  readonly resolved: ResolvedNames;
  readonly shared: readonly SharedBlock[];
  /** Unit → slot of its counters, for units that are new. */
  readonly series: Readonly<Record<string, number>>;
  /** Listener unit → where it binds, for the listeners in the change. */
  readonly addresses: Readonly<Record<string, BindAddress>>;
  /** Current health verdicts, for a starting thread. */
  readonly servers?: readonly ServerNews[];
}

/** A step as a data thread gets it. Its units can be iterated only once, because they may be unpacked on the way. */
export interface ReceivedStep extends Omit<PrepareStep, 'change'> {
  readonly change: Omit<UnitChange, 'upserts'> & { readonly upserts: Iterable<UnitChange['upserts'][number]> };
}

export type ToThread<Step = PrepareStep> =
  | ({ type: 'prepare'; id: number } & Step)
  | { type: 'commit'; id: number; rejected: readonly Rejection[] }
  | { type: 'abort'; id: number }
  | { type: 'live'; change: LiveChange }
  | { type: 'resolved'; names: ResolvedNames }
  | { type: 'servers'; news: ServerNews }
  | { type: 'topic'; topic: TopicName; values: FleetValues }
  | { type: 'tickets'; secret: TicketSecret }
  | { type: 'meshCredentials'; credentials: MeshCredentials }
  | { type: 'cacheSegments'; segments: readonly Segment[] }
  /** The answer to `openTable`: the memory, or why there is none. */
  | { type: 'table'; id: number; table: SharedArrayBuffer | string }
  /** Assigns a slot to a series that a thread has claimed. `pages` has each thread's page with that slot. */
  | { type: 'assignSeries'; name: string; slot: number; pages: readonly SharedArrayBuffer[] }
  /** These units' slots are about to be reused. */
  | { type: 'releaseSeries'; names: readonly string[] }
  /** The access log was rotated. */
  | { type: 'reopenLog' }
  /** Requests `stats`, after a garbage collection if Node was started with --expose-gc. */
  | { type: 'measure' }
  | { type: 'states'; id: number }
  | { type: 'ask'; id: number; question: string; input: unknown }
  /** Crashes the thread with an uncaught error, for restart tests. */
  | { type: 'crash' }
  | { type: 'drain'; graceMs: number; deadlineMs: number };

export type FromThread =
  | { readonly type: 'notice'; readonly subject: string; readonly value: unknown }
  | { type: 'ready' }
  | { type: 'meshNeeded' }
  | { type: 'prepared'; id: number; rejected: readonly Rejection[] }
  | { type: 'committed'; id: number }
  | { type: 'drained'; cut: Cut }
  | { type: 'states'; id: number; states: readonly UnitState[] }
  | { type: 'answer'; id: number; value: unknown }
  | { type: 'openTable'; id: number; request: TableRequest }
  | { type: 'ejected'; upstream: string; ejection: Ejection }
  | { type: 'failures'; failures: readonly ServerFailures[] }
  | { type: 'part'; topic: TopicName; values: FleetValues }
  | { type: 'log'; level: LogLevel; fields: LogFields; message: string }
  /** The name of cell `event` in a filter's counters. */
  | { type: 'event'; series: string; event: number; name: string }
  | { type: 'stats'; values: Readonly<Record<string, number>> };
