import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { ExchangeHandler, Peer } from '#proxy/protocols/exchange/exchange.ts';
import type { ConnectionLimits } from '#proxy/protocols/http/limits.ts';
import type { TunnelEnd } from '#proxy/protocols/http/server-context.ts';
import type { Http2Limits } from '#proxy/protocols/http2/limits.ts';
import type { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { AddressSlots } from './address-slots.ts';
import type { ClientSlots } from './client-slots.ts';
import type { Backlog } from './overload/backlog.ts';
import type { HandshakeScheduler } from './overload/handshake-scheduler.ts';
import type { RawService } from './raw-connection.ts';
import type { TlsDeps } from './tls/tls-acceptor.ts';
import type { DispatcherOwner, HostTlsSource } from './tls/tls-dispatcher.ts';
import type { Transport, TransportOwner } from './transport.ts';
import type { PendingConnection, PendingConnectionOwner } from './pending-connection.ts';

/** The ways in which a listener can serve a new connection. */
export type ConnectionHandlers = Pick<PendingConnectionOwner, 'onStarted' | 'onTls'> &
  Pick<DispatcherOwner, 'onStream' | 'willTerminate'>;

export interface ListenerOptions {
  /** Decides instead of the listener how each admitted connection is served. */
  readonly intercept?: ((pending: PendingConnection, listener: ConnectionHandlers) => void) | undefined;
  readonly content: ListenerContent;
  readonly handler: ExchangeHandler;
  readonly limits: ConnectionLimits;
  readonly http2?: Http2Limits;
  readonly reusePort: boolean;
  /** Shared by all threads. Index 0 is the number of open connections of the port. */
  readonly connections: Int32Array;
  /** Index in `connections` for this thread, so that its connections can be subtracted if it crashes. */
  readonly share?: number;
  /** Required if the port can use https. Handshakes start with the first update(). */
  readonly tls?: TlsDeps;
  /** The service that takes the connections instead of HTTP, if there is one. */
  readonly serviceOf?: (content: ListenerContent) => RawService | undefined;
  /** Creates the port's UDP or QUIC transport, if it needs one. Called at each update() until it returns one. */
  readonly transportOf?: (content: ListenerContent, owner: TransportOwner) => Transport | undefined;
  readonly hostTls?: HostTlsSource;
  /** A malformed request was answered with `cause.status`, without creating an exchange. */
  readonly onRefused?: (cause: ProxyError, peer: Peer) => void;
  /** Peers whose connections must start with a PROXY header. */
  readonly relays?: CidrSet;
  /** Peers whose connections may start with a PROXY header. Peers in neither list must not send one. */
  readonly optionalRelays?: CidrSet;
  /** Peers that forward requests of many clients. */
  readonly trustedPeers?: CidrSet;
  /** Connections per client address on all ports. */
  readonly addressSlots?: AddressSlots;
  readonly clients?: ClientSlots;
  /** HTTP/3 limits its new handshakes while this backlog is overloaded. */
  readonly backlog?: Backlog | undefined;
  /** Without it, every TLS handshake begins at once. */
  readonly handshakes?: HandshakeScheduler | undefined;
  readonly stats?: Int32Array;
  /** Logs the connections that end because their client certificate is no longer trusted. */
  readonly log?: Pick<Log, 'info'>;
  /** The thread was out of memory for clients and closed a connection with a slow request head. */
  readonly onHeadDropped?: () => void;
  /** The thread was out of memory for clients and disconnected a client that had stopped reading its response. */
  readonly onReaderDropped?: () => void;
  /** The thread was out of memory for clients and closed the connection that used the most memory. */
  readonly onGreedyEnded?: () => void;
  readonly onTunnelEnded?: (reason: TunnelEnd) => void;
}
