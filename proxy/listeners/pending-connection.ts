// A connection whose protocol is not known yet. It waits until the limit of the port permits it, then for its first bytes,
// and is passed on. Connections from load balancers with the PROXY protocol start with its header, before TLS.

import type { Socket } from 'node:net';
import { clock, deadlineIn } from '#proxy/protocols/http/clock.ts';
import type { ServedConnection } from '#proxy/protocols/http/server-context.ts';
import { ownSocket, resetSocket, type SocketOwner } from '#proxy/protocols/http/socket-events.ts';
import { preface } from '#proxy/protocols/http2/frames.ts';
import type { ProtocolName } from './protocols.ts';
import { readProxyHeader, startsLikeProxyHeader, type ProxyHeaderAddresses } from './proxy-header.ts';

export interface PendingConnectionOwner {
  /** The PROXY header was read or omitted. `relayed` is null if the peer is the client. `rest` is the other data. */
  onRelayed(pending: PendingConnection, relayed: ProxyHeaderAddresses | null, rest: Buffer): void;
  /** The PROXY header is missing or invalid; the connection is closed. */
  onUnrelayed(): void;
  /** The protocol is known. `first` is the data read so far. */
  onStarted(pending: PendingConnection, protocol: ProtocolName, first: Buffer): void;
  /** TLS on a port without a TLS policy. `hello` is the data read so far. */
  onTls(pending: PendingConnection, hello: Buffer): void;
  onClosed(connection: ServedConnection): void;
}

/** Enough for an ordinary wait for the CPU and two round trips over a slow network. */
const usualHandshakeMs = 1000;

export class PendingConnection implements ServedConnection, SocketOwner {
  readonly socket: Socket;
  /** Exempt from `connectionLifetime`, because a pending connection has its own deadlines. */
  readonly madeAt: number = Number.POSITIVE_INFINITY;
  readonly memory: null = null;
  /** Called when the client half-closes. Without it, the connection is then closed. */
  onInputEnded: (() => void) | null = null;
  private readonly owner: PendingConnectionOwner;
  private first: Buffer | null = null;
  private deadline = 0;
  private admittedAt = Number.POSITIVE_INFINITY;
  private stallsAt = 0;
  private awaitedHeader: 'required' | 'optional' | null = null;
  private secured = false;
  private onPeeked: ((data: Buffer) => void) | null = null;

  constructor(socket: Socket, owner: PendingConnectionOwner) {
    this.socket = socket;
    this.owner = owner;
    ownSocket(socket, this);
    socket.pause();
  }

  /** The connection is admitted and has `timeout` milliseconds to send its first bytes. */
  admit(timeout: number): void {
    this.deadline = deadlineIn(timeout);
    this.admittedAt = clock.now;
    this.socket.resume();
  }

  /** A PROXY header, or other data if the header is optional, must arrive within `timeout` milliseconds. */
  awaitRelayed(timeout: number, header: 'required' | 'optional'): void {
    this.awaitedHeader = header;
    this.admit(timeout);
  }

  /** Calls `onData` with everything read so far, starting with `rest`, until `secure`. The caller bounds time and size. */
  peek(rest: Buffer | null, onData: (data: Buffer) => void): void {
    this.deadline = 0;
    this.onPeeked = onData;
    this.first = null;
    this.socket.resume();
    if (rest !== null && rest.length > 0) this.receive(rest);
  }

  /** The caller gets all data from now on, starting with `rest`, until `handedOver` or the end of the connection. */
  secure(rest: Buffer | null): void {
    this.deadline = 0;
    this.secured = true;
    this.first = null;
    this.socket.pause();
    if (rest !== null && rest.length > 0) this.socket.unshift(rest);
  }

  /** The connection begins its TLS handshake, or starts to wait for it. */
  noteHandshake(): void {
    this.stallsAt = deadlineIn(usualHandshakeMs);
  }

  /** The TLS handshake has lasted longer than that of an ordinary client. */
  get isHandshakeStalled(): boolean {
    return clock.now > this.stallsAt;
  }

  /** The new owner of the connection handles its end. */
  handedOver(): void {
    ownSocket(this.socket, nobody);
  }

  receive(data: Buffer): void {
    // The new owner reads from the socket, whose events also reach this object.
    if (this.secured) return;
    this.first = this.first === null ? data : Buffer.concat([this.first, data]);
    if (this.awaitedHeader !== null) {
      this.readRelayed(this.first);
      return;
    }
    if (this.onPeeked !== null) {
      this.onPeeked(this.first);
      return;
    }
    const protocol = sniff(this.first);
    if (protocol === 'tls') this.owner.onTls(this, this.first);
    else if (protocol === 'unknown') this.socket.destroy();
    else if (protocol !== null) this.owner.onStarted(this, protocol, this.first);
  }

  get buffered(): number {
    // A socket that was paused after peek() goes on reading until its buffer is full.
    return (this.first?.length ?? 0) + this.socket.readableLength;
  }

  /** Browsers open connections in advance, and may never use them. */
  get idleSince(): number {
    const isIdle = this.first === null && this.onPeeked === null && !this.secured && !this.socket.isPaused();
    return isIdle ? this.admittedAt : Number.POSITIVE_INFINITY;
  }

  dropHead(): number {
    return 0;
  }

  private readRelayed(first: Buffer): void {
    const isOmitted = this.awaitedHeader === 'optional' && !startsLikeProxyHeader(first);
    const header = isOmitted ? { size: 0, relayed: null } : readProxyHeader(first);
    if (header === null) return;
    if (header === 'malformed') {
      this.owner.onUnrelayed();
      this.socket.destroy();
      return;
    }
    this.awaitedHeader = null;
    this.first = null;
    this.owner.onRelayed(this, header.relayed, first.subarray(header.size));
  }

  sweep(now: number): boolean {
    if (this.deadline !== 0 && now > this.deadline) this.socket.destroy();
    return false;
  }

  close(): void {
    this.socket.destroy();
  }

  countCut(): void {}

  destroy(): void {
    resetSocket(this.socket);
  }

  inputEnded(): void {
    if (this.onInputEnded === null) this.socket.destroy();
    else this.onInputEnded();
  }

  drained(): void {}

  closed(): void {
    this.owner.onClosed(this);
  }
}

const nobody: SocketOwner = {
  receive: () => undefined,
  inputEnded: () => undefined,
  drained: () => undefined,
  closed: () => undefined,
};

const handshakeRecord = 0x16;
const SP = 32;
const CR = 13;

/** Distinguishes HTTP/1.1 from the HTTP/2 preface (RFC 9113 3.3). Null if more data is needed. `first` is not empty. */
function sniff(first: Buffer): ProtocolName | 'tls' | 'unknown' | null {
  if (first[0] === handshakeRecord) return 'tls';
  if (first[0] !== preface[0]) return foreign(first) ? 'unknown' : 'http1';
  const size = Math.min(first.length, preface.length);
  if (first.compare(preface, 0, size, 0, size) !== 0) return 'http1';
  return size === preface.length ? 'http2' : null;
}

/**
 * Whether the first line has three words, but the last one is not an HTTP version, as in a malformed preface. Such a client
 * would not understand an HTTP/1.1 response (RFC 9113 3.4).
 */
function foreign(first: Buffer): boolean {
  const end = first.indexOf(CR);
  const space = first.indexOf(SP);
  if (end === -1 || space === -1 || space > end) return false;
  const version = first.indexOf(SP, space + 1) + 1;
  if (version === 0 || version > end || first.lastIndexOf(SP, end) !== version - 1) return false;
  return first.toString('latin1', version, Math.min(end, version + 5)).toLowerCase() !== 'http/';
}
