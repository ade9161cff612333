// What one hostile connection does, and how it ended. Attacks send bytes of their own making over a bare socket, in the
// clear or through TLS; each is bounded in time and in frames. The abuse suite, its tests and the chaos run share them.

import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { errorCode } from '#proxy/http2/frames.ts';
import { Http2Peer } from '#test/support/http2-peer.ts';

export interface Place {
  readonly port: number;
  /** Speak TLS. */
  readonly secure: boolean;
  /** Of the certificate, and in requests. */
  readonly host: string;
}

/**
 * `told`: a GOAWAY with ENHANCE_YOUR_CALM or PROTOCOL_ERROR, or an answer of HTTP/1.1 with 4xx and then the end;
 * `closed`: just the end; `served`: all was answered as it should be; `open`: nothing of that.
 */
export type Ending = 'told' | 'closed' | 'served' | 'open';

export interface Attack {
  readonly id: string;
  /** The common name of the attack. */
  readonly known: string;
  readonly protocol: 'http1' | 'http2';
  /** Requests of it that may reach the back end, at most. */
  readonly requests: number;
  readonly ends: readonly Ending[];
  /** Seconds within which the gateway must close it. Longer than the flood for attacks that only a timeout ends. */
  readonly patience: number;
  run(place: Place): Promise<Ending>;
}

/** Maximum duration of a flood. */
export const floodMs = 10_000;

/** `raw` is what is under TLS, or the same. */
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

/** How the connection of `peer` ended, within so many seconds; it is closed by us in the end. */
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

/** False when the time was up first. */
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

/** Of a connection of HTTP/1.1: everything that came, until it ended or the time was up. */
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
