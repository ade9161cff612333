// What a feature adds to each data thread: a kind of unit, listeners that do not speak HTTP, or a transport for HTTP.

import type { CompiledRule } from '#proxy/router/rule.ts';
import type { UnitState } from '#proxy/common/contract/reports/live-state.ts';
import type { AnyUnit, ListenerContent, EndpointsContent } from '#proxy/common/contract/units/units.ts';
import type { RawService } from '#proxy/listeners/raw-connection.ts';
import type { StreamRoute } from '#proxy/listeners/stream-connection.ts';
import type { Transport, TransportOwner } from '#proxy/listeners/transport.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { RequestObserver } from '#proxy/telemetry/metrics/record.ts';
import type { ConnectDeps } from '#proxy/upstream/connections/connect.ts';
import type { UpstreamQueues } from '#proxy/upstream/deps.ts';
import type { AwaitedCalls } from '#proxy/upstream/health/awaited.ts';
import { Tunnels } from '../request/tunnels.ts';
import { Pipelines } from './pipelines.ts';
import type { Hosts } from './routes.ts';
import type { Staged } from './staged.ts';
import type { DataThread } from '#proxy/pipeline/data-thread.ts';
import { type PipelineDeps } from '#proxy/pipeline/pipeline.ts';

export type ThreadFeature = (context: ThreadContext) => ThreadPart;

export interface ThreadContext {
  readonly index: number;
  /** Absent = this is the only data thread. */
  readonly group: ThreadGroupFacts | undefined;
  readonly pipelines: Pipelines;
  readonly outbound: PipelineDeps['outbound'];
  /** Counters that all threads share. */
  readonly shared: PipelineDeps['shared'];
  /** Sends and receives the topics of the fleet. Undefined if there is no fleet. */
  readonly thread: DataThread | undefined;
  /** The folder for data that survives a restart; empty if there is none. */
  readonly stateDir: string;
  readonly backends: Backends;
  readonly tunnels: Tunnels;
  readonly observer: RequestObserver;
  hosts(listener: string): Hosts;
  readonly log: Log;
}

export interface Backends {
  readonly connectDeps: ConnectDeps;
  /** What the HTTP pools of the thread know about the health of endpoints. */
  readonly queues: Pick<UpstreamQueues, 'silent' | 'failures'>;
  endpointsOf(unit: string): EndpointsContent | null;
  /** The connections to notify when the unit loses an endpoint. */
  streamsTo(unit: string): AwaitedCalls;
}

export interface ThreadPart {
  /** Builds a unit next to the running one. Returns null if the kind does not belong to this feature. */
  prepare?(unit: AnyUnit): Promise<Staged> | null;
  /** Called with the units that a change has added or replaced, before its removals. */
  committed?(units: readonly AnyUnit[]): void;
  /** Called for every removed unit, even if it does not belong to this feature. */
  remove?(name: string): void;
  /** Called with the previous and the new versions of the rules that a change has removed, replaced or added. */
  rulesChanged?(before: readonly CompiledRule[], after: readonly CompiledRule[]): void;
  /** The service that takes the connections of a listener instead of HTTP, if there is one. */
  listener?(name: string, content: ListenerContent): RawService | undefined;
  /** The transport that brings further connections to a listener, if there is one. */
  transport?(content: ListenerContent, owner: TransportOwner, name: string): Transport | undefined;
  /** The route that takes a connection for this server name instead of HTTP, if there is one. */
  stream?(listener: string, content: ListenerContent, host: string): StreamRoute | undefined;
  states?(): Iterable<UnitState>;
  /** Answers to `ThreadGroup.ask()`, by question. */
  readonly answers?: Readonly<Record<string, (input: never) => unknown>>;
  /** Runs while the listeners drain. */
  drain?(graceMs: number, deadlineMs: number): Promise<void>;
  /** Called after the listeners have closed. */
  close?(): Promise<void>;
}

export interface ThreadGroupFacts {
  /** Unique for each proxy, because several can share a process. */
  readonly id: string;
  readonly count: number;
}
