// What the request path needs from a listener: the current routes and pipelines, and the observers for metrics and
// logs.

import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import type { Body, Peer, RequestHead, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import type { Backlog } from '#proxy/listeners/overload/backlog.ts';
import type { RequestCount } from '#proxy/listeners/stats.ts';
import type { Transport } from '#proxy/listeners/transport.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import type { AddressTrust } from '#proxy/router/clients/real-ip.ts';
import type { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import type { RequestObserver } from '#proxy/telemetry/metrics/record.ts';
import type { HostTable } from '#proxy/router/hosts/host-table.ts';
import type { PipelineSlot } from '#proxy/router/pipeline-slot.ts';
import type { Tracing } from '#proxy/telemetry/tracing/tracing.ts';
import type { Tunnels } from './tunnels.ts';

/** Reason for shedding load: the thread's memory, the port's concurrent requests, or the address's memory share. */
export type ShedRequest = 'request' | 'inFlight' | 'address';

/** Why the proxy answers a request itself. */
export interface OwnFailure {
  readonly code: ProxyErrorCode;
  readonly detail: string;
  readonly peer: Peer;
  readonly authority: string;
  /** `` if the request has no route. */
  readonly pipelineTitle: string;
  /** The server that was tried last, or ``. */
  readonly endpoint: string;
}

/** May change the head of the response, and returns its body. */
export type DescribeFailure = (head: ResponseHead, failure: OwnFailure) => Body | null;

/** Returns why a new call with this head would be refused, or null. It may change `head`. */
export type CallJudge = (head: RequestHead, peer: Peer) => string | null;

export interface ListenerRuntime {
  /** Name of the listener unit. */
  readonly name: string;
  /** The current owners. The runtime replaces this object on changes. */
  readonly hosts: Pick<
    HostTable<PipelineInstance>,
    | 'choose'
    | 'chooseSolver'
    | 'statesNotFound'
    | 'route'
    | 'isForOtherListener'
    | 'errorPagesOf'
    | 'listenerFiltersOf'
    | 'named'
    | 'patternOf'
  >;
  /** Pipelines that owners refer to in `before`, `after`, `errorPages` and `listenerFilters`. */
  slot(name: string): PipelineSlot<PipelineInstance> | undefined;
  /** Finds the certificate for a host. Absent if the listener has no TLS. */
  readonly certificateOf?: (host: string) => string | null;
  /** The body that answers a challenge of the operator's own ACME client. */
  readonly challengeOf?: (host: string, target: string) => string | null;
  readonly observer: RequestObserver;
  readonly tracing?: Pick<Tracing, 'begin' | 'end'> | undefined;
  /** Without it, every request begins at once. */
  readonly backlog?: Backlog | undefined;
  readonly onShed?: (what: ShedRequest) => void;
  /** Only for sidecars. The gateway's own responses are empty. */
  readonly describeFailure?: DescribeFailure | undefined;
  /** Only for the incoming port of a sidecar, whose running calls are judged again when the routes change. */
  readonly judgeCall?: CallJudge | undefined;
  readonly port: PortState;
  /** Whether requests get IDs for the access log and for upstream servers. */
  readonly requestIds: boolean;
  readonly tunnels?: Pick<Tunnels, 'add' | 'remove'>;
  /** performance.now(), the clock of Exchange.startedAt. */
  now(): number;
  /** Milliseconds since 1970. */
  wallClock(): number;
}

/** Request settings of the port, and the number of concurrent requests. */
export interface PortState {
  readonly requests: RequestCount;
  /** 0 means unlimited. */
  readonly maxInFlight: number;
  readonly trustedPeers: CidrSet;
  readonly addressTrust?: AddressTrust | null;
  readonly transport?: Pick<Transport, 'announce'> | undefined;
}
