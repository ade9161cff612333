import type { CacheMemory } from '#proxy/toolkit/cache/store/memory.ts';
import type { MeshCredentials } from '#proxy/common/contract/mesh-identity.ts';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import type { TicketSecret } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import type { ProxyTracing } from '#proxy/common/contract/units/tracing.ts';
import type { ConnectionLimits } from '#proxy/protocols/http/limits.ts';
import type { RequestObserver } from '#proxy/telemetry/metrics/record.ts';
import type { DescribeFailure } from '#proxy/runtime/request/listener-runtime.ts';
import type { SharedBodyBuffer } from '#proxy/runtime/threads/body-buffer.ts';
import type { Locality } from '#proxy/upstream/connections/endpoint-servers.ts';
import type { SidecarUpstreams } from '#proxy/upstream/deps.ts';
import type { AccessLogStart } from './open-access-log.ts';
import type { AroundHandler, PortDeps } from './ports.ts';

/** Functions cannot be copied to a worker, so these need `threads: 0`. */
export interface RequestHooks extends SidecarUpstreams {
  readonly around?: AroundHandler;
  readonly failuresOf?: (listener: string) => DescribeFailure;
  readonly judgeOf?: PortDeps['judgeOf'];
  readonly interceptOf?: PortDeps['interceptOf'];
  readonly observer: RequestObserver;
}

export interface ThreadSettings extends AccessLogStart, Locality {
  readonly stateDir?: string;
  readonly trustedPeers: readonly string[];
  /** Default: true. */
  readonly requestIds?: boolean;
  readonly tracing?: ProxyTracing;
  readonly proxyProtocolFrom?: readonly string[];
  readonly optionalProxyProtocolFrom?: readonly string[];
  readonly realIpFrom?: readonly string[];
  readonly trustedHops?: number;
  readonly trustForwardedProto?: boolean;
  /** 0 means unlimited. */
  readonly maxConnectionsPerAddress?: number;
  /** Share of the budget per client address, in percent. */
  readonly memoryShare?: number;
  /** Whether a thread that stays behind refuses new work. Default: true. */
  readonly earlyRefusal?: boolean;
  /** Idle timeout while streaming a response, in milliseconds; 0 disables it. */
  readonly upstreamIdle?: number;
  /** Idle timeout before the response head once the endpoint is withdrawn, in milliseconds; 0 disables it. */
  readonly withdrawnIdle?: number;
  readonly restrictUpstreams: boolean;
  readonly allowUpstreams: readonly string[];
  readonly refuseUpstreams?: readonly string[];
  readonly clusterNetworks?: readonly string[];
  /** Folders whose files may be served. Null allows all. */
  readonly fileRoots?: readonly string[] | null;
  /** How long tunnels stay open after their route was removed. */
  readonly deadline?: number;
  /** Idle timeout of tunnels in milliseconds; 0 disables it. */
  readonly tunnelIdle?: number;
  /** Overrides the default connection limits. It has no flag; tests use it to shorten timeouts. */
  readonly limits?: Partial<ConnectionLimits>;
  readonly easegressMetrics?: boolean;
  readonly nginxMetrics?: boolean;
  readonly endpointStats?: boolean;
  readonly durationBuckets?: readonly number[] | undefined;
  /** `metrics` is set if the proxy pushes its metrics by OTLP. */
  readonly otel?: { readonly metrics?: object | undefined };
  readonly hooks?: RequestHooks;
}

/** Start options. Copied to the worker, except for shared memory. */
export interface ThreadStart extends ThreadSettings {
  readonly index: number;
  /** Number of data threads. Default: 1. */
  readonly count?: number;
  /** The same in all threads of a proxy, and in no others. */
  readonly groupId?: string;
  /** False if threads cannot share a port. */
  readonly reusePort: boolean;
  /** Memory budget of the thread for clients and buffered bodies, in bytes. */
  readonly memoryBudget?: number;
  /** How long a removed listener keeps answering. */
  readonly graceMs: number;
  readonly firstPage: SharedArrayBuffer;
  readonly arena: SharedArrayBuffer;
  readonly cache: CacheMemory;
  readonly bodyBuffer: SharedBodyBuffer;
  /** Connection counters per client, shared by all threads. */
  readonly addresses: SharedArrayBuffer;
  readonly clients: SharedArrayBuffer;
  /** The maximum number of client connections; 0 means unlimited. */
  readonly maxClients: number;
  /** The limits of the whole process, and the memory of thread-load.ts. Absent during the warm-up. */
  readonly room?: {
    readonly budgetFollowsLimit: boolean;
    readonly descriptors: number;
    readonly loads: SharedArrayBuffer;
  };
  /** Secret for session tickets, which all threads accept. */
  readonly ticketSecret: TicketSecret;
  /** Certificate for ports without one, the same in all threads. */
  readonly selfMade: KeyedCertificate;
  readonly meshCredentials?: MeshCredentials | null;
}
