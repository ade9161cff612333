// Decides who terminates the TLS of a connection. If no host of the port has its own settings, the port's acceptor gets
// it
// unread. Otherwise the server name in the ClientHello decides:
//
//   ClientHello ─┬─ no settings ──────────────────▶ the port's acceptor
//                ├─ client certificates, ciphers ─▶ an acceptor for these settings
//                └─ passthrough ──────────────────▶ a backend
//
// If the port itself requests client certificates, host settings are ignored, so that they cannot bypass that check.

import type { HostTls } from '#proxy/common/contract/units/host-tls.ts';
import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import type { PeerTls } from '#proxy/protocols/exchange/exchange.ts';
import type { Arrival } from '../arrival.ts';
import { serverNameIn } from './client-hello.ts';
import type { PassthroughRoute } from './passthrough.ts';
import { TlsAcceptor, type TlsDeps, type TlsOwner } from './tls-acceptor.ts';

export interface HostTlsSource {
  /** Whether any host of the port has settings. */
  any(): boolean;
  of(host: string): HostTls | undefined;
  passthrough(host: string, endpoints: string): PassthroughRoute;
}

export interface DispatcherOwner extends TlsOwner {
  onPassthrough(arrival: Arrival, route: PassthroughRoute, hello: Buffer): void;
}

/** Per port and thread. The least recently used acceptor is dropped, and created again when it is needed. */
const maxAcceptors = 256;

export class TlsDispatcher {
  private readonly owner: DispatcherOwner;
  private readonly hosts: HostTlsSource | undefined;
  private readonly port: TlsAcceptor;
  private readonly acceptors = new Map<string, TlsAcceptor>();
  private disposed = false;

  constructor(content: TlsContent, deps: TlsDeps, owner: DispatcherOwner, hosts: HostTlsSource | undefined) {
    this.owner = owner;
    this.hosts = content.clientAuth === 'none' ? hosts : undefined;
    this.port = new TlsAcceptor(content, deps, owner);
  }

  /** `rest`: data that was already read, or null. */
  accept(arrival: Arrival, rest: Buffer | null): void {
    const { hosts } = this;
    if (hosts?.any() !== true) {
      arrival.secure(rest);
      this.port.accept(arrival.socket);
      return;
    }
    const arrived = this.port.awaitHello(arrival.socket);
    arrival.peek(rest, (data) => {
      const host = serverNameIn(data);
      if (host === null) return;
      arrived();
      const settings = hosts.of(host);
      if (this.disposed) arrival.close();
      else if (settings?.passthrough === undefined) {
        arrival.secure(data);
        (settings === undefined ? this.port : this.acceptorFor(settings)).accept(arrival.socket);
      } else this.owner.onPassthrough(arrival, hosts.passthrough(host, settings.passthrough), data);
    });
  }

  /** Whether a new connection for the same name would be verified differently, or passed through. */
  isOutdated({ servername, clientPolicy }: PeerTls): boolean {
    const settings = this.hosts?.of(servername);
    return settings?.clients?.id !== clientPolicy || settings?.passthrough !== undefined;
  }

  setDefault(certificate: string | null): void {
    for (const acceptor of this.all()) acceptor.setDefault(certificate);
  }

  forgetOldKeys(): void {
    for (const acceptor of this.all()) acceptor.forgetOldKeys();
  }

  dispose(): void {
    this.disposed = true;
    for (const acceptor of this.all()) acceptor.dispose();
  }

  private all(): TlsAcceptor[] {
    return [this.port, ...this.acceptors.values()];
  }

  private acceptorFor(settings: HostTls): TlsAcceptor {
    const key = JSON.stringify([settings.clients?.id, settings.ciphers, settings.clientOrder]);
    const acceptor = this.acceptors.get(key) ?? this.port.variant(settings, key);
    this.acceptors.delete(key);
    this.acceptors.set(key, acceptor);
    for (const [oldest, unused] of this.acceptors) {
      if (this.acceptors.size <= maxAcceptors) break;
      this.acceptors.delete(oldest);
      unused.dispose();
    }
    return acceptor;
  }
}
