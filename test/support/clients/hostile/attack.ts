// Describes what one hostile connection does, and how it ended. Attacks send hand-built bytes over a raw socket, in
// cleartext or over TLS, and each is limited in time and in frames. The abuse suite, its tests and the chaos run share
// them.

import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { errorCode } from '#proxy/protocols/http2/frames.ts';
import { Http2Peer } from '../http2-peer.ts';

export interface Place {
  readonly port: number;
  /** Whether to use TLS. */
  readonly secure: boolean;
  /** The host name in the certificate and in requests. */
  readonly host: string;
}

/**
 * `told`: a GOAWAY with ENHANCE_YOUR_CALM or PROTOCOL_ERROR, or an HTTP/1.1 4xx response followed by a close. `closed`:
 * just a close. `served`: every request got the right response. `open`: none of these.
 */
export type Ending = 'told' | 'closed' | 'served' | 'open';

export interface Attack {
  readonly id: string;
  /** The common name of the attack. */
  readonly known: string;
  readonly protocol: 'http1' | 'http2';
  /** The maximum number of its requests that may reach the backend. */
  readonly requests: number;
  readonly ends: readonly Ending[];
  /**
   * Seconds within which the gateway must close the connection. Longer than the flood for attacks that only a timeout
   * ends.
   */
  readonly timeoutSeconds: number;
  run(place: Place): Promise<Ending>;
}

/** Maximum duration of a flood. */
export const floodMs = 10_000;

/** `raw` is the socket underneath TLS, or the same socket in cleartext. */
export async function openSocket(
  { port, secure, host }: Place,
  protocol: 'http1' | 'http2',
): Promise<{ socket: Socket; raw: Socket }> {
  const raw = connect({ port, host: '127.0.0.1', noDelay: true });
  const ALPNProtocols = [protocol === 'http2' ? 'h2' : 'http/1.1'];
  const socket = secure ? connectTls({ socket: raw, servername: host, rejectUnauthorized: false, ALPNProtocols }) : raw;
  await new Promise<void>((resolve, reject) => {
    socket.once(secure ? 'secureConnect' : 'connect', resolve);
    socket.once('error', reject);
  });
  return { socket, raw };
}

/** Sends nothing automatically, not even acknowledgements. */
export async function openPeer(place: Place): Promise<Http2Peer> {
  const { socket } = await openSocket(place, 'http2');
  const peer = new Http2Peer(socket);
  peer.acknowledge = false;
  return peer;
}

/** Sends the result of `piece` this many times, while the peer reads and for at most `floodMs`. */
export async function flood(socket: Socket, times: number, piece: (i: number) => Buffer): Promise<void> {
  const end = performance.now() + floodMs;
  for (let i = 0; i < times && !isOver(socket) && performance.now() < end; i++) {
    if (!socket.write(piece(i))) await drained(socket, end - performance.now());
    if (i % 8 === 0) await new Promise((resolve) => setImmediate(resolve));
  }
}

function isOver(socket: Socket): boolean {
  return socket.destroyed || socket.readableEnded || !socket.writable;
}

async function drained(socket: Socket, ms: number): Promise<void> {
  if (isOver(socket)) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(resolve, Math.max(0, ms));
  for (const name of ['drain', 'close', 'end'] as const) socket.once(name, resolve);
  await promise;
  clearTimeout(timer);
  for (const name of ['drain', 'close', 'end'] as const) socket.off(name, resolve);
}

/**
 * Waits up to `seconds` for the connection of `peer` to end, and returns how it ended. The connection is always closed
 * afterwards.
 */
export async function endingOf(peer: Http2Peer, seconds: number): Promise<Ending> {
  await within(
    seconds,
    peer.until(() => peer.over || isPunished(peer)).catch(() => {}),
  );
  // A GOAWAY may be lost when the other side closes while we are sending.
  const ending = isPunished(peer) ? 'told' : peer.over ? 'closed' : 'open';
  peer.socket.destroy();
  return ending;
}

function isPunished({ goaway }: Http2Peer): boolean {
  return goaway === errorCode.enhanceYourCalm || goaway === errorCode.protocolError;
}

/** Resolves with false if the time ran out first. */
export async function within(seconds: number, what: Promise<unknown>): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const timer = setTimeout(resolve, seconds * 1000, false);
  what.then(
    () => resolve(true),
    () => resolve(true),
  );
  const intime = await promise;
  clearTimeout(timer);
  return intime;
}

/** Collects everything received on an HTTP/1.1 connection, until it ends or the time runs out. */
export class Http1Listener {
  received = '';
  private readonly over: Promise<void>;
  private readonly socket: Socket;

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on('error', () => {});
    socket.on('data', (data: Buffer) => {
      if (this.received.length < 1024 * 1024) this.received += data.toString('latin1');
    });
    this.over = new Promise((resolve) => {
      socket.once('close', () => resolve());
      socket.once('end', () => resolve());
    });
  }

  async ending(seconds: number): Promise<Ending> {
    const over = await within(seconds, this.over);
    this.socket.destroy();
    if (!over) return 'open';
    return /^HTTP\/1\.1 4\d\d /m.test(this.received) ? 'told' : 'closed';
  }
}
