// State that all connections of a listener share, and information about their clients.

import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { ProxyError, ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import type { ConnectionMemory } from '#proxy/protocols/exchange/client-memory.ts';
import type { Cut } from '#proxy/protocols/exchange/cut.ts';
import type { ExchangeHandler, Peer, PeerCertificate, PeerTls, Scheme } from '#proxy/protocols/exchange/exchange.ts';
import type { ConnectionLimits } from './limits.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';

/** A client connection of any protocol, as used by the listener. */
export interface ServedConnection {
  /** Absent until the protocol is known. */
  readonly peer?: Peer;
  /** Memory in use, in bytes. */
  readonly buffered: number;
  /** Memory account of the client. Null until the protocol is known. */
  readonly memory: ConnectionMemory | null;
  /** Closes the connection if it has only sent an incomplete head. Returns the freed bytes. */
  dropHead(): number;
  /**
   * Checks deadlines. Write deadlines are compared with `hurried`, which is ahead of `now` while memory is short. Returns
   * true if one of those has closed the connection or a stream.
   */
  sweep(now: number, hurried: number): boolean;
  /** Start time, by the connection clock. */
  readonly madeAt: number;
  /** Since when the connection has had no request, by the connection clock. Infinite or absent if it is in use or closing. */
  readonly idleSince?: number;
  /** Closes an idle connection at once, to free its descriptor. Without this method, close() is used. */
  closeIdle?(): void;
  /** The listener is closing: closes the connection if it is idle, otherwise after the next response. */
  close(): void;
  /** Adds the number of requests and tunnels that destroy() would abort. */
  countCut(cut: Cut): void;
  destroy(): void;
  /** If the connection is a tunnel, asks the client to close it in the way of its protocol. */
  leaveTunnel?(reason: TunnelEnd): void;
}

/** Read for each request, so that changes apply immediately. */
export interface ServerContext {
  handler: ExchangeHandler;
  readonly scheme: Scheme;
  limits: ConnectionLimits;
  keepAlive: boolean;
  keepAliveTimeout: number;
  /** From now on, connections close after each response. */
  closing: boolean;
  /** The address whose memory share the client uses. `` if the peer forwards requests of many clients. */
  readonly clientOf: (address: string) => string;
  /** Called for a malformed request, which was answered with `cause.status` without creating an exchange. */
  onRefused: (cause: ProxyError, peer: Peer) => void;
  onClosed: (connection: ServedConnection) => void;
  /** Called when the gateway closes a tunnel. */
  onTunnelEnded?: ((reason: TunnelEnd) => void) | undefined;
}

/** `idle`: idle timeout. `shutdown`: the listener or process is closing. `route`: the route was removed. */
export type TunnelEnd = 'idle' | 'shutdown' | 'route';

export const statusErrors: Readonly<Record<number, ProxyErrorCode>> = {
  400: 'BadRequest',
  414: 'UriTooLong',
  431: 'HeadersTooLarge',
  501: 'MethodNotImplemented',
  505: 'VersionNotSupported',
};

const relayedFor: unique symbol = Symbol('relayed for');
const dialled: unique symbol = Symbol('dialled');

interface RelayedSocket extends Socket {
  [dialled]?: Address;
  [relayedFor]?: RelayedClient;
}

interface RelayedClient {
  readonly address: string;
  readonly port: number;
  readonly toPort?: number;
}

/** A trusted peer has sent the client's address in a PROXY header. */
export function setClientAddress(socket: Socket, client: RelayedClient): void {
  (socket as RelayedSocket)[relayedFor] = client;
}

/** For an intercepted connection: the address that the client dialled counts as the local one. */
export function setDialled(socket: Socket, address: Address): void {
  (socket as RelayedSocket)[dialled] = address;
}

/** `socket` is the TLS socket on top of `transport`. */
export function copyClientAddress(socket: Socket, transport: Socket): void {
  const client = (transport as RelayedSocket)[relayedFor];
  if (client !== undefined) setClientAddress(socket, client);
  const address = (transport as RelayedSocket)[dialled];
  if (address !== undefined) setDialled(socket, address);
}

/** Address of the client, as returned by peerOf(). */
export function addressOf(socket: Socket): string {
  return (socket as RelayedSocket)[relayedFor]?.address ?? plainAddress(socket.remoteAddress);
}

export function portOf(socket: Socket): number {
  return (socket as RelayedSocket)[relayedFor]?.port ?? socket.remotePort ?? 0;
}

export function peerOf(socket: Socket, memory: ConnectionMemory): Peer {
  return {
    address: addressOf(socket),
    port: portOf(socket),
    localAddress: (socket as RelayedSocket)[dialled]?.host ?? plainAddress(socket.localAddress),
    localPort: (socket as RelayedSocket)[dialled]?.port ?? socket.localPort ?? 0,
    relayedPort: (socket as RelayedSocket)[relayedFor]?.toPort,
    tls: 'encrypted' in socket ? peerTls(socket as TLSSocket) : undefined,
    memory,
  };
}

/** The result of a handshake with the settings of a host. */
export interface HostVerification {
  readonly policy: string;
  readonly certificate: X509Certificate | undefined;
  /** `` if the certificate is valid or absent. */
  readonly error: string;
}

const verifications = new WeakMap<TLSSocket, HostVerification>();

export function setVerification(socket: TLSSocket, verification: HostVerification): void {
  verifications.set(socket, verification);
}

const meshCallers = new WeakMap<TLSSocket, string>();

export function setMeshCaller(socket: TLSSocket, id: string): void {
  meshCallers.set(socket, id);
}

/** Plain data, because an exchange has no reference to the socket and may outlive it. */
function peerTls(socket: TLSSocket): PeerTls {
  const { servername } = socket as { readonly servername?: string | false | null };
  // Undefined for a closed socket, although Node's types do not say so.
  const cipher = socket.getCipher() as { readonly standardName: string } | null;
  const host = verifications.get(socket);
  const certificate = host === undefined ? socket.getPeerX509Certificate() : host.certificate;
  return {
    servername: typeof servername === 'string' ? hostOfName(servername) : '',
    protocol: socket.getProtocol() ?? '',
    cipher: cipher?.standardName ?? '',
    // Node may also report this for a resumed session, without a certificate.
    authorized: socket.authorized && certificate !== undefined && (host === undefined || host.error === ''),
    clientPolicy: host?.policy,
    certificateError: host?.error,
    certificate: certificate === undefined ? null : peerCertificate(certificate),
    meshId: meshCallers.get(socket),
  };
}

export function hostOfName(servername: string): string {
  const lower = servername.toLowerCase();
  return lower.endsWith('.') ? lower.slice(0, -1) : lower;
}

export function peerCertificate(certificate: X509Certificate): PeerCertificate {
  return {
    subject: oneLine(certificate.subject),
    issuer: oneLine(certificate.issuer),
    serialNumber: certificate.serialNumber,
    fingerprint: certificate.fingerprint256,
    alternativeNames: certificate.subjectAltName ?? '',
    validTo: certificate.validTo,
    x509: certificate,
  };
}

/** An empty name is undefined, although Node's types do not say so. */
function oneLine(name: string | undefined): string {
  return name?.replaceAll('\n', ',') ?? '';
}

function plainAddress(address: string | undefined): string {
  if (address === undefined) return '';
  return address.startsWith('::ffff:') && address.includes('.') ? address.slice(7) : address;
}
