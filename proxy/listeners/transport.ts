// A second way into a port besides TCP, such as QUIC. It makes its own handshakes and hands the connections to the listener,
// which counts, limits, times and drains them like all others.

import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { ServedConnection, ServerContext } from '#proxy/protocols/http/server-context.ts';
import type { ClientSlots } from './client-slots.ts';
import type { ListenAddress } from './listen-sockets.ts';
import type { Backlog } from './overload/backlog.ts';
import type { TlsDeps } from './tls/tls-acceptor.ts';
import type { HostTlsSource } from './tls/tls-dispatcher.ts';

export interface Transport {
  /** For a port without TCP. Rejects with the system error if the address cannot be bound. */
  listen?(content: ListenerContent): Promise<void>;
  /** Called after each change of the listener, which may also switch the transport off or on again. */
  update(content: ListenerContent): void;
  /** Adds the fields that lead clients to the transport to a response. */
  announce?(headers: HeaderList, authority: string): void;
  /** Refuses new connections, and closes its sockets after the last one. */
  stop(): void;
}

export interface TransportOwner {
  readonly options: {
    readonly tls?: TlsDeps;
    readonly hostTls?: HostTlsSource;
    readonly clients?: ClientSlots;
    readonly backlog?: Pick<Backlog, 'isOverloaded'> | undefined;
  };
  /** Where TCP listens. */
  readonly address: ListenAddress;
  /** Replaced when the policy for clients changes. */
  readonly context: ServerContext;
  readonly handshakeTimeout: number;
  /** Whether some peers must start with a PROXY header. */
  readonly hasRelays: boolean;
  /** Takes a connection from a validated address. Returns null, without calling `create`, if a limit is reached. */
  adopt<T extends ServedConnection>(address: string, create: () => T): T | null;
}
