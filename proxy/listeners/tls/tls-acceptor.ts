// TLS of a port on one thread: takes accepted connections and returns them after the handshake. The certificate depends on
// the requested server name, and a replaced one is served from the next handshake on. The TLS policy is in a tls.Server that
// does not listen itself. A new policy, default certificate or ticket key creates a new tls.Server, while existing
// connections continue. If a port has no usable certificate, it serves a self-signed one of the process, so that clients see
// a clear error or can choose to continue.
//
//   accept ─▶ handshake ─▶ admits? ─▶ onSecure
//                │ fails, too slow, or too many: the oldest   │ a client certificate that is absent or bad
//              closed, counted by reason                    an alert, counted, closed a second later
//
// It knows neither the protocol inside TLS nor routes; the runtime selects the certificate for a name.

import type { Socket } from 'node:net';
import {
  createSecureContext,
  createServer,
  TLSSocket,
  type SecureContext,
  type Server,
  type TlsOptions,
} from 'node:tls';
import { constants } from 'node:crypto';
import type { HostTls } from '#proxy/common/contract/units/host-tls.ts';
import type { MeshCredentials } from '#proxy/common/contract/mesh-identity.ts';
import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import { WeakValueMap } from '#proxy/common/primitives/collections.ts';
import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { addressOf, setVerification } from '#proxy/protocols/http/server-context.ts';
import { tieTransport, guarded } from '#proxy/protocols/http/socket-events.ts';
import {
  clientPolicyHash,
  ticketKeys,
  type TicketSecret,
  type TicketSecrets,
} from '#proxy/common/primitives/crypto/ticket-keys.ts';
import { alertFor, fatalAlert, serverSecret } from '#proxy/common/primitives/crypto/tls-alert.ts';
import { pemBlocks } from '#proxy/common/primitives/pem-blocks.ts';
import { contain } from '#proxy/common/process/contain.ts';
import { startTimer } from '#proxy/common/process/timers.ts';
import { serverNameIn } from './client-hello.ts';
import { type KeySupport, supportByClientHello } from './client-support.ts';
import { ClientVerifier } from './client-verifier.ts';
import { failureOf, type HandshakeFailure } from './handshake-failure.ts';
import { alpnNames } from '../protocols.ts';
import { forgetSniContext } from '#proxy/common/node-internals/sni-context.ts';
import { renewTickets } from '#proxy/common/node-internals/ticket-renewal.ts';
import { TlsContexts, type ContextCount, type ServedCertificate } from './tls-contexts.ts';

export interface CertificateSource {
  /**
   * `host` is lower-case. Returns null for the default certificate. If the host has several certificates, one is preferred
   * that is valid at the wall clock time `now` and that the client `supports`.
   */
  select(host: string, now: number, supports?: KeySupport): ServedCertificate | null;
  /** Whether any host has certificates with different types of key. Only then is `supports` needed. */
  hasKeyChoice?(): boolean;
  /** With `now`, a valid certificate for the same name replaces one that is not valid then. */
  find(unit: string, now?: number): ServedCertificate | null;
  isServed(host: string): boolean;
}

export interface FailedHandshake {
  readonly reason: HandshakeFailure;
  /** The OpenSSL error. */
  readonly detail: string;
  /** Server name that the client has requested, `` if none. */
  readonly host: string;
  readonly client: string;
}

export interface TlsDeps {
  /** Name of the listener unit. */
  readonly listener: string;
  readonly certificates: CertificateSource;
  readonly tickets: TicketSecrets;
  /** Milliseconds since 1970, to select the ticket key. */
  readonly wallClock: () => number;
  /** OpenSSL has rejected a certificate that the operator had accepted. */
  readonly onUnusable: (certificate: string, reason: string) => void;
  /** Served if the default certificate of the port is missing or unusable. */
  readonly selfMade: ServedCertificate;
  /** A client gets `served`, the default certificate, because there is none for the requested host. */
  readonly onDefault?: (host: string, served: ServedCertificate) => void;
  readonly onFailed?: (failure: FailedHandshake) => void;
  readonly onContext?: ContextCount;
  readonly mesh?: () => MeshCredentials | null;
  /** Replaces the ALPN names of HTTP. */
  readonly alpn?: readonly string[] | undefined;
  readonly maxHandshakes?: number;
}

export interface TlsOwner {
  /** Timeout from the start of the connection to the end of the handshake, in milliseconds. */
  readonly handshakeTimeout: number;
  onSecure(raw: Socket, socket: TLSSocket): void;
}

/**
 * Renegotiation is disabled, because it is expensive for the server and cheap for clients. Ports with client certificates
 * also have no session tickets, because a ticket would replace the certificate of its holder.
 */
const always =
  constants.SSL_OP_NO_RENEGOTIATION |
  // The policy decides the order of cipher suites. Clients that prefer ChaCha20 have no hardware support for AES, and get
  // it.
  constants.SSL_OP_PRIORITIZE_CHACHA;
/** Above this, the oldest handshake is closed, so that unfinished handshakes cannot block other clients. */
const maxHandshakes = 4096;
/** Response to plain HTTP on this port. Without it, the client would see an empty reply. */
const clearText = 'This port uses HTTPS: use https:// instead.\n';
const answerInClear = `HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: ${clearText.length}\r\nConnection: close\r\n\r\n${clearText}`;
/** How long a refused client has to read the alert, in milliseconds. */
const lingerMs = 1000;

/**
 * Older versions of Node leave a server's own certificate in a connection beside the one that SNI selects. If their keys
 * have different types, OpenSSL may serve the wrong one. There, clients with a server name get a server without a certificate.
 */
const keepsDefaultCertificate =
  process.versions.node.split('.').reduce((sum, part) => sum * 1000 + Number(part), 0) < 26_015_001;

export class TlsAcceptor {
  private readonly deps: TlsDeps;
  private readonly owner: TlsOwner;
  private readonly content: TlsContent;
  private readonly contexts: TlsContexts;
  /** By a digest of the certificate and its key, because many namespaces often have a copy of one wildcard certificate. */
  private readonly sharedContexts = new WeakValueMap<SecureContext>();
  /** By the addresses of both ends, oldest first. Shared with variants, because the limit is that of the port. */
  private pending = new Map<string, Socket>();
  /** For a host with client certificates. All clients are admitted, and each request checks the result. */
  private verifier: ClientVerifier | null = null;
  private serverOrder = true;
  /** With client certificates: the keys for encrypting an alert, until the client is admitted. */
  private readonly secrets = new WeakMap<TLSSocket, Buffer>();
  /** The ClientHellos of handshakes in progress, if they were read in advance. */
  private readonly hellos = new WeakMap<Socket, Buffer>();
  private server: Server | null = null;
  private serverWithoutCertificate: Server | null = null;
  private defaultCertificate: string | null;
  /** The default certificate that was found for `server`, and the one that it actually serves. */
  private foundDefault: ServedCertificate | null = null;
  private servedByDefault: ServedCertificate;
  private secret: TicketSecret | null = null;

  constructor(content: TlsContent, deps: TlsDeps, owner: TlsOwner) {
    this.content = content;
    this.deps = deps;
    this.owner = owner;
    this.defaultCertificate = content.defaultCertificate;
    this.servedByDefault = deps.selfMade;
    this.contexts = new TlsContexts((served) => this.createContext(served), deps.onContext ?? ignore);
  }

  /** An acceptor for hosts with their own settings. Its sessions cannot be resumed with another `key`. */
  variant({ clients, ciphers = [], clientOrder }: HostTls, key: string, alpn = this.deps.alpn): TlsAcceptor {
    const { content, deps, defaultCertificate } = this;
    const tls13 = content.ciphers.filter((name) => name.startsWith('TLS_'));
    const tls12 = ciphers.filter((name) => content.ciphers.includes(name) && !tls13.includes(name));
    const changed: TlsContent = {
      ...content,
      defaultCertificate,
      ...(tls12.length === 0 ? {} : { ciphers: [...tls13, ...tls12] }),
      ...(clients === undefined ? {} : { clientAuth: 'optional', ca: clients.ca, crl: clients.crl }),
    };
    const variant = new TlsAcceptor(changed, { ...deps, alpn, listener: `${deps.listener} ${key}` }, this.owner);
    variant.pending = this.pending;
    variant.verifier = clients === undefined ? null : new ClientVerifier(clients);
    variant.serverOrder = clientOrder !== true;
    return variant;
  }

  /** Makes one handshake with this certificate and protocol, for any client, and then closes the connection. */
  present(raw: Socket, served: ServedCertificate, protocol: string): void {
    const certificates = { select: () => served, find: () => served, isServed: () => true };
    const once = new TlsAcceptor(
      { ...this.content, clientAuth: 'none', ca: '', crl: '', defaultCertificate: served.name },
      { ...this.deps, certificates, alpn: [protocol], listener: protocol },
      {
        handshakeTimeout: this.owner.handshakeTimeout,
        onSecure: (_, socket) => socket.on('error', ignore).destroySoon(),
      },
    );
    once.pending = this.pending;
    raw.once('close', () => once.dispose());
    once.accept(raw);
  }

  setDefault(certificate: string | null): void {
    this.defaultCertificate = certificate;
  }

  /** Removes outdated ticket keys and private keys at once, because the next connection may never come. */
  forgetOldKeys(): void {
    const { certificates, tickets, wallClock, selfMade } = this.deps;
    this.contexts.dropOutdated((name) => certificates.find(name));
    if (this.server === null) return;
    if (this.findDefault() === this.foundDefault && tickets.at(wallClock()) === this.secret) return;
    this.server = this.serverWithoutCertificate = this.foundDefault = null;
    this.servedByDefault = selfMade;
  }

  /** Called if the acceptor is replaced or the listener removed. Running handshakes continue. */
  dispose(): void {
    this.contexts.close();
  }

  /** If the handshake fails or times out, the raw socket is closed and emits `close`. */
  accept(raw: Socket, hello?: Buffer): void {
    const key = keyOf(raw);
    if (key === null) {
      raw.destroy();
      return;
    }
    let server: Server;
    try {
      server = this.current();
      if (keepsDefaultCertificate && this.secret !== null && hello !== undefined && serverNameIn(hello) !== '')
        server = this.serverWithoutCertificate ??= this.createServer(null, this.secret);
    } catch (error) {
      // OpenSSL does not support the policy: this port refuses all clients, but others are not affected.
      this.deps.onUnusable('', messageOf(error));
      this.failed('policy', '', { raw });
      raw.destroy();
      return;
    }
    this.addPending(key, raw);
    if (hello !== undefined) this.hellos.set(raw, hello);
    raw.once('close', () => {
      if (this.pending.get(key) === raw) this.pending.delete(key);
    });
    // The TLS socket copies this setting, and then closes at once if the client leaves during the handshake.
    raw.allowHalfOpen = false;
    server.emit('connection', raw);
    raw.allowHalfOpen = true;
  }

  /** Counts and limits the connection as a handshake in progress, until the returned function is called. */
  awaitHello(raw: Socket): () => void {
    const key = keyOf(raw);
    if (key === null) {
      raw.destroy();
      return ignore;
    }
    const leave = (): boolean => {
      clearTimeout(timer);
      raw.off('close', onClose);
      return this.pending.get(key) === raw && this.pending.delete(key);
    };
    const fail = (reason: HandshakeFailure): void => {
      if (leave()) this.failed(reason, 'no complete ClientHello', { raw });
      raw.destroy();
    };
    const onClose = (): void => fail('closed');
    const timer = startTimer(() => fail('timeout'), this.owner.handshakeTimeout);
    raw.on('close', onClose);
    this.addPending(key, raw);
    return leave;
  }

  private addPending(key: string, raw: Socket): void {
    if (this.pending.size >= (this.deps.maxHandshakes ?? maxHandshakes)) this.dropOldest();
    this.pending.set(key, raw);
  }

  private dropOldest(): void {
    for (const [key, raw] of this.pending) {
      this.pending.delete(key);
      this.failed('crowded', '', { raw });
      raw.destroy();
      return;
    }
  }

  private onSecure(socket: TLSSocket): void {
    socket.allowHalfOpen = true;
    const key = keyOf(socket);
    const raw = key === null ? undefined : this.pending.get(key);
    if (key === null || raw === undefined) {
      socket.destroy();
      return;
    }
    this.pending.delete(key);
    this.hellos.delete(raw);
    if (this.verifier !== null) setVerification(socket, this.verifier.verify(socket));
    else if (!this.admits(socket)) {
      this.refuse(socket, raw);
      return;
    }
    this.secrets.delete(socket);
    tieTransport(socket, raw);
    this.owner.onSecure(raw, socket);
  }

  private onError(error: NodeJS.ErrnoException, socket: TLSSocket): void {
    const key = keyOf(socket);
    const raw = key === null ? undefined : this.pending.get(key);
    if (key !== null && raw !== undefined) this.pending.delete(key);
    const detail = error.code ?? error.message;
    this.failed(failureOf(detail), detail, { raw: raw ?? socket, socket });
    // Written to the kernel immediately, so it is sent before the connection is closed.
    if (detail === 'ERR_SSL_HTTP_REQUEST') raw?.write(answerInClear);
    socket.destroy();
  }

  private failed(
    reason: HandshakeFailure,
    detail: string,
    { raw, socket }: { readonly raw: Socket; readonly socket?: TLSSocket },
  ): void {
    // `false` if the client has not requested a name.
    const host: unknown = socket === undefined ? '' : Reflect.get(socket, 'servername');
    this.deps.onFailed?.({ reason, detail, host: typeof host === 'string' ? host : '', client: addressOf(raw) });
  }

  /** If client certificates are optional, one that is presented must still be valid. */
  private admits(socket: TLSSocket): boolean {
    switch (this.content.clientAuth) {
      case 'none':
      case 'requested':
        return true;
      case 'optional':
        return socket.authorized || socket.getPeerX509Certificate() === undefined;
      case 'required':
        // Node may report this for a resumed session, which has no certificate.
        return socket.authorized && socket.getPeerX509Certificate() !== undefined;
      default:
        return this.content.clientAuth satisfies never;
    }
  }

  /** Ignores all further data from the client. */
  private refuse(socket: TLSSocket, raw: Socket): void {
    // Node reports a missing certificate like one from an unknown CA.
    const finding = socket.getPeerX509Certificate() === undefined ? '' : String(socket.authorizationError);
    this.failed(finding === '' ? 'no-certificate' : 'refused', finding, { raw, socket });
    const secret = this.secrets.get(socket);
    const record = secret === undefined ? null : fatalAlert(secret, socket.getCipher().standardName, alertFor(finding));
    socket.on('error', ignore);
    socket.once('end', () => raw.destroy());
    socket.resume();
    if (record === null) socket.end();
    else raw.end(record);
    const late = startTimer(() => raw.destroy(), lingerMs);
    raw.once('close', () => clearTimeout(late));
  }

  private findDefault(): ServedCertificate | null {
    return this.defaultCertificate === null
      ? null
      : this.deps.certificates.find(this.defaultCertificate, this.deps.wallClock());
  }

  private current(): Server {
    const found = this.findDefault();
    const secret = this.deps.tickets.at(this.deps.wallClock());
    if (this.server !== null && found === this.foundDefault && secret === this.secret) return this.server;
    this.foundDefault = found;
    // Created separately first, because a certificate that OpenSSL rejects must not make the port unusable.
    this.servedByDefault = found !== null && this.contexts.of(found) !== null ? found : this.deps.selfMade;
    this.secret = secret;
    this.serverWithoutCertificate = null;
    this.server = this.createServer(this.servedByDefault, secret);
    return this.server;
  }

  private createServer(served: ServedCertificate | null, secret: TicketSecret): Server {
    const { clientAuth, ca, crl } = this.content;
    const { deps } = this;
    const names = deps.alpn ?? alpnNames;
    const server = createServer({
      ...this.contextOptions(served),
      ticketKeys: ticketKeys(secret, { listener: deps.listener, clientAuth, ca, crl }),
      sessionIdContext: clientPolicyHash({ clientAuth, ca, crl }),
      requestCert: clientAuth !== 'none',
      // admits() refuses clients, because Node would close the connection without an alert.
      rejectUnauthorized: false,
      // With ALPNProtocols, each connection would keep a copy of the names, and with it a whole block of Node's buffer pool.
      // A callback can only choose a name or refuse the client, so a route without names has none.
      ALPNCallback: names.length === 0 ? undefined : ({ protocols }) => names.find((name) => protocols.includes(name)),
      handshakeTimeout: this.owner.handshakeTimeout,
      SNICallback: contextByName(
        (name, socket) => this.contextFor(name, socket) ?? (served === null ? this.defaultContext() : undefined),
      ),
    });
    renewTickets(server);
    server.on('secureConnection', (socket) => guarded(socket, () => this.onSecure(socket))());
    server.on('tlsClientError', (error, socket) => guarded(socket, () => this.onError(error, socket))());
    if (clientAuth !== 'none' && this.verifier === null) {
      server.on('keylog', (line, socket) => {
        const found = serverSecret(line);
        if (found !== null) this.secrets.set(socket, found);
      });
    }
    return server;
  }

  /** Undefined for the default certificate. */
  private contextFor(servername: string, socket: unknown): SecureContext | undefined {
    const host = servername.toLowerCase().replace(/\.$/, '');
    const served = this.deps.certificates.select(host, this.deps.wallClock(), this.supportOf(socket));
    const context = served === null ? null : this.contexts.of(served);
    if (context !== null) return context;
    // `onUnusable` has already reported it.
    if (served === null) this.deps.onDefault?.(host, this.servedByDefault);
    return undefined;
  }

  private defaultContext(): SecureContext | undefined {
    return this.contexts.of(this.servedByDefault) ?? undefined;
  }

  private supportOf(socket: unknown): KeySupport | undefined {
    if (this.deps.certificates.hasKeyChoice?.() !== true || !(socket instanceof TLSSocket)) return undefined;
    const raw = this.pending.get(keyOf(socket) ?? '');
    const hello = raw && this.hellos.get(raw);
    return hello && supportByClientHello(hello, this.content);
  }

  private createContext(served: ServedCertificate): SecureContext | null {
    try {
      const digest = sha256Hex(JSON.stringify([served.content.certificate, served.content.key]));
      return this.sharedContexts.getOrInsert(digest, () => createSecureContext(this.contextOptions(served)));
    } catch (error) {
      this.deps.onUnusable(served.name, messageOf(error));
      return null;
    }
  }

  /**
   * Applies to the contexts of all certificates, because OpenSSL verifies clients with the context that SNI has selected. An
   * empty CA list prevents Node from trusting public CAs.
   */
  private contextOptions(served: ServedCertificate | null) {
    const { minVersion, maxVersion, ciphers, curves, clientAuth, ca, crl } = this.content;
    return {
      cert: served?.content.certificate,
      key: served?.content.key,
      ca: ca === '' ? [] : ca,
      ...(crl === '' ? {} : { crl: revocationLists(crl) }),
      minVersion,
      maxVersion,
      ciphers: ciphers.join(':'),
      ecdhCurve: curves.join(':'),
      honorCipherOrder: this.serverOrder,
      secureOptions: clientAuth === 'none' ? always : always | constants.SSL_OP_NO_TICKET,
    };
  }
}

/** Node reads only the first CRL in a string. A string without one is kept, so that it causes an error. */
function revocationLists(pem: string): string[] {
  const lists = pemBlocks(pem, 'X509 CRL');
  return lists.length === 0 ? [pem] : lists;
}

/** The same for a raw socket and its TLS socket. Null if the connection is closed. */
function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string | null {
  return remoteAddress === undefined ? null : `${remoteAddress} ${remotePort} ${localAddress}`;
}

function contextByName(
  contextFor: (name: string, socket: unknown) => SecureContext | undefined,
): TlsOptions['SNICallback'] {
  return function (this: unknown, name, done) {
    const context = contain<SecureContext | undefined | null>(
      { work: 'connection' },
      () => contextFor(name, this),
      () => null,
    );
    if (context === null) return done(new Error('internal error'));
    done(null, context);
    forgetSniContext(this);
  };
}

function ignore(): void {}
