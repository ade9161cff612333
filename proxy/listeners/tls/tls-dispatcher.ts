// Decides who terminates the TLS of a connection, by the server name in its ClientHello:
//
//   ClientHello ─┬─ no settings ──────────────────▶ the port's acceptor
//                ├─ client certificates, ciphers ─▶ an acceptor for these settings
//                ├─ an ACME challenge ────────────▶ a handshake with its certificate, and nothing else
//                ├─ a route that terminates ──────▶ an acceptor with the route's ALPN, then a backend
//                └─ passthrough ──────────────────▶ a backend
//
// If the port itself requests client certificates, host settings and passthrough are ignored, so that they cannot bypass
// that check.
//
// The ClientHello is also read in advance if no host has settings. Node then sizes the connection's read buffer by that
// message, and not at 64 KiB.

import type { Socket } from 'node:net';
import { acmeProtocol } from '#proxy/common/contract/units/challenge-unit.ts';
import type { HostTls } from '#proxy/common/contract/units/host-tls.ts';
import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import type { PeerTls } from '#proxy/protocols/exchange/exchange.ts';
import type { HandshakeSteps } from '../overload/handshake-scheduler.ts';
import type { PendingConnection } from '../pending-connection.ts';
import type { StreamRoute } from '../stream-connection.ts';
import { protocolsIn, serverNameIn } from './client-hello.ts';
import { TlsAcceptor, type TlsDeps, type TlsOwner } from './tls-acceptor.ts';
import type { ServedCertificate } from './tls-contexts.ts';

export interface HostTlsSource {
  /** Whether the server name matters for more than the certificate. */
  any(): boolean;
  of(host: string): HostTls | undefined;
  /** The host pattern of the configuration that a server name matches. */
  patternOf(host: string): string;
  /** The route that takes the connection instead of HTTP, if there is one. */
  streamOf(host: string): StreamRoute | null;
  /** The certificate that answers a TLS-ALPN-01 challenge for the host, if one is open. */
  challengeOf(host: string): ServedCertificate | null;
}

export interface DispatcherOwner extends TlsOwner {
  onStream(pending: PendingConnection, route: StreamRoute, rest: Buffer | null): void;
  /** Called before the handshake. */
  willTerminate(raw: Socket, route: StreamRoute): void;
}

/** Per port and thread. The least recently used acceptor is dropped, and created again when it is needed. */
const maxAcceptors = 256;

export class TlsDispatcher {
  private readonly owner: DispatcherOwner;
  private readonly hosts: HostTlsSource | undefined;
  private readonly verifiesClients: boolean;
  private readonly port: TlsAcceptor;
  private readonly acceptors = new Map<string, TlsAcceptor>();
  private disposed = false;

  constructor(content: TlsContent, deps: TlsDeps, owner: DispatcherOwner, hosts: HostTlsSource | undefined) {
    this.owner = owner;
    this.hosts = hosts;
    this.verifiesClients = content.clientAuth !== 'none';
    this.port = new TlsAcceptor(content, deps, owner);
  }

  /** `rest`: data that was already read, or null. */
  handshakeOf(pending: PendingConnection, rest: Buffer | null, refuse: () => void): HandshakeSteps {
    let data = rest;
    // A connection that waits after its ClientHello still counts as a handshake in progress, also if its client leaves.
    let endWait: (() => void) | null = null;
    return {
      readHost: (then) => {
        endWait = this.port.awaitHello(pending.socket);
        this.readHello(pending, rest, (host, hello) => {
          data = hello;
          // A pending ACME challenge must not wait behind the other clients of its host.
          const isChallenge = (this.hosts?.challengeOf(host) ?? null) !== null && hello.includes(acmeProtocol);
          then(isChallenge ? acmeProtocol : (this.hosts?.patternOf(host) ?? ''));
        });
      },
      begin: () => {
        endWait?.();
        this.accept(pending, data);
      },
      refuse: () => {
        endWait?.();
        refuse();
      },
    };
  }

  private accept(pending: PendingConnection, rest: Buffer | null): void {
    const arrived = this.port.awaitHello(pending.socket);
    this.readHello(pending, rest, (host, hello) => {
      arrived();
      this.dispatch(pending, host, hello);
    });
  }

  private readHello(
    pending: PendingConnection,
    rest: Buffer | null,
    then: (host: string, hello: Buffer) => void,
  ): void {
    pending.peek(rest, (data) => {
      const host = serverNameIn(data);
      if (host === null) return;
      if (this.disposed) pending.close();
      else then(host, data);
    });
  }

  private dispatch(pending: PendingConnection, host: string, hello: Buffer): void {
    const { hosts } = this;
    const challenge = hosts?.challengeOf(host) ?? null;
    if (challenge !== null && hello.includes(acmeProtocol)) {
      pending.secure(hello);
      return this.port.present(pending.socket, challenge, acmeProtocol);
    }
    const route = streamFor(hosts, host, this.verifiesClients);
    if (route?.terminates === false) return this.owner.onStream(pending, route, hello);
    pending.secure(hello);
    if (route?.terminates === true) {
      this.owner.willTerminate(pending.socket, route);
      // Decided here, because Node refuses a client that offers none of a server's protocols.
      const protocol = route.chooseProtocol?.(protocolsIn(hello));
      return this.acceptorFor({}, protocol === undefined ? [] : [protocol]).accept(pending.socket, hello);
    }
    const settings = this.settingsOf(host);
    (settings === undefined ? this.port : this.acceptorFor(settings)).accept(pending.socket, hello);
  }

  private settingsOf(host: string): HostTls | undefined {
    return this.verifiesClients ? undefined : this.hosts?.of(host);
  }

  /** Whether a new connection for the same name would be verified differently, or not be served as HTTP. */
  isOutdated({ servername, clientPolicy }: PeerTls): boolean {
    const settings = this.settingsOf(servername);
    return settings?.clients?.id !== clientPolicy || streamFor(this.hosts, servername, this.verifiesClients) !== null;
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

  private acceptorFor(settings: HostTls, alpn?: readonly string[]): TlsAcceptor {
    const key = JSON.stringify(alpn ?? [settings.clients?.id, settings.ciphers, settings.clientOrder]);
    const acceptor = this.acceptors.get(key) ?? this.port.variant(settings, key, alpn);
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

/** The route that takes the connections for `host`. A port that verifies clients passes nothing through. */
export function streamFor(
  hosts: HostTlsSource | undefined,
  host: string,
  verifiesClients: boolean,
): StreamRoute | null {
  const route = hosts?.any() === true ? hosts.streamOf(host) : null;
  return verifiesClients && route?.terminates === false ? null : route;
}
