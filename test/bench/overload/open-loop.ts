// Clients that send at a fixed rate whatever becomes of their requests, as the visitors of a site do. They write HTTP/2
// frames themselves, because Node's client could not send several times as much as a gateway serves.

import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type ConnectionOptions, createSecureContext, type TLSSocket } from 'node:tls';

export interface Tally {
  sent: number;
  /** Complete responses with status 200, within the timeout. */
  good: number;
  /** Other responses, and resets, within the timeout. */
  refused: number;
}

export const newTally = (): Tally => ({ sent: 0, good: 0, refused: 0 });

const secureContext = createSecureContext({ ecdhCurve: 'X25519' });
const type = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, windowUpdate: 8 } as const;
const maxStreams = 100;
/** `:status: 200` in HPACK's static table. */
const status200 = 0x88;

/** Each client has its own loopback address, so that no limit for one address applies. */
function dial(port: number, client: number, protocol: string, elsewhere: ConnectionOptions = {}): TLSSocket {
  const options = { host: '127.0.0.1', port, localAddress: `127.1.0.${1 + (client % 200)}`, secureContext };
  return connect({ ...options, ...elsewhere, ALPNProtocols: [protocol], rejectUnauthorized: false }).on(
    'error',
    () => {},
  );
}

function frame(kind: number, flags: number, stream: number, payload: Buffer = Buffer.alloc(0)): Buffer {
  const bytes = Buffer.allocUnsafe(9 + payload.length);
  bytes.writeUInt32BE((payload.length << 8) | kind);
  bytes.writeUInt8(flags, 4);
  bytes.writeUInt32BE(stream, 5);
  payload.copy(bytes, 9);
  return bytes;
}

/** Like Go's client, it counts a cancelled stream against its limit until the server has answered a PING. */
class Http2Client {
  readonly streams = new Map<number, { readonly tally: Tally; readonly due: number; isGood: boolean }>();
  private readonly open: () => TLSSocket;
  private readonly request: Buffer;
  private socket: TLSSocket | null = null;
  private lastStream = -1;
  private cancelled = 0;
  private unread: Buffer = Buffer.alloc(0);

  constructor(open: () => TLSSocket, host: string) {
    this.open = open;
    // GET, https, / and the authority.
    this.request = Buffer.from([0x82, 0x87, 0x84, 0x01, host.length, ...Buffer.from(host)]);
  }

  ask(tally: Tally, due: number): void {
    tally.sent++;
    if (this.streams.size + this.cancelled >= maxStreams) return;
    const socket = (this.socket ??= this.start());
    this.streams.set((this.lastStream += 2), { tally, due, isGood: false });
    socket.write(frame(type.headers, 5, this.lastStream, this.request));
  }

  /** Sends several requests in one write. */
  askTogether(count: number, tally: Tally, due: number): void {
    const { socket } = this;
    socket?.cork();
    for (let request = 0; request < count; request++) this.ask(tally, due);
    socket?.uncork();
  }

  cancelOverdue(now: number): void {
    for (const [id, { due }] of this.streams) {
      if (due > now) return;
      this.streams.delete(id);
      this.socket?.write(frame(type.reset, 0, id, Buffer.from([0, 0, 0, 8])));
      if (this.cancelled++ === 0) this.socket?.write(frame(type.ping, 0, 0, Buffer.alloc(8)));
    }
  }

  close(): void {
    this.socket?.destroy();
  }

  private start(): TLSSocket {
    const socket = this.open().setNoDelay();
    [this.lastStream, this.cancelled, this.unread] = [-1, 0, Buffer.alloc(0)];
    socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    socket.write(
      Buffer.concat([frame(type.settings, 0, 0), frame(type.windowUpdate, 0, 0, Buffer.from([64, 0, 0, 0]))]),
    );
    return socket
      .on('data', (data: Buffer) => this.read(data))
      .on('close', () => {
        this.socket = null;
        this.streams.clear();
      });
  }

  private read(more: Buffer): void {
    let data = this.unread.length === 0 ? more : Buffer.concat([this.unread, more]);
    while (data.length >= 9 && data.length >= 9 + data.readUIntBE(0, 3)) {
      const [kind, flags, id] = [data.readUInt8(3), data.readUInt8(4), data.readUInt32BE(5)];
      const stream = this.streams.get(id);
      // The status follows the update of the table's size, if there is one.
      if (stream !== undefined && kind === type.headers) stream.isGood = data.subarray(9, 13).includes(status200);
      if (stream !== undefined && (kind === type.reset || (kind <= type.headers && (flags & 1) === 1))) {
        this.streams.delete(id);
        if (performance.now() <= stream.due) stream.tally[stream.isGood && kind !== type.reset ? 'good' : 'refused']++;
      }
      if (kind === type.settings && flags === 0) this.socket?.write(frame(type.settings, 1, 0));
      if (kind === type.ping && flags === 1) this.cancelled = 0;
      data = data.subarray(9 + data.readUIntBE(0, 3));
    }
    this.unread = data;
  }
}

/** HTTP/2 connections over TLS that all ask for one host. */
export class Crowd implements Disposable {
  private readonly clients: readonly Http2Client[];
  private readonly timeoutMs: number;
  private readonly timer: NodeJS.Timeout;

  /** `address` is that of a gateway that does not listen on loopback. */
  constructor(port: number, host: string, { size = 100, timeoutMs = 1000, address = '' } = {}) {
    const elsewhere = address === '' ? {} : { host: address, servername: host, localAddress: '0.0.0.0' };
    this.clients = Array.from(
      { length: size },
      (_, index) => new Http2Client(() => dial(port, index, 'h2', elsewhere), host),
    );
    this.timeoutMs = timeoutMs;
    this.timer = setInterval(() => this.clients.forEach((client) => client.cancelOverdue(performance.now())), 20);
  }

  get isIdle(): boolean {
    return this.clients.every(({ streams }) => streams.size === 0);
  }

  /** Responses still count after this has resolved. A client sends `batch` requests at once, which saves it CPU. */
  offer(perSecond: number, seconds: number | AbortSignal, batch = 1): Promise<Tally> {
    return atRate(perSecond, seconds, (tally) => {
      const client = this.clients[(tally.sent / batch) % this.clients.length];
      client?.askTogether(batch, tally, performance.now() + this.timeoutMs);
    });
  }

  /** Each client sends its next request when it has a response. Returns the responses a second. */
  async saturate(seconds: number): Promise<number> {
    const tally = newTally();
    for (const end = performance.now() + seconds * 1000; performance.now() < end; await sleep(1)) {
      for (const client of this.clients) if (client.streams.size === 0) client.ask(tally, Number.POSITIVE_INFINITY);
    }
    return tally.good / seconds;
  }

  [Symbol.dispose](): void {
    clearInterval(this.timer);
    for (const client of this.clients) client.close();
  }
}

/** Calls `send`, which must count in `sent`, for a number of seconds or until the signal aborts. */
export async function atRate(rate: number, until: number | AbortSignal, send: (tally: Tally) => void): Promise<Tally> {
  const [tally, began] = [newTally(), performance.now()];
  const signal = typeof until === 'number' ? AbortSignal.timeout(until * 1000) : until;
  while (!signal.aborted) {
    const due = (rate * (performance.now() - began)) / 1000;
    while (tally.sent < due) send(tally);
    await sleep(2);
  }
  return tally;
}

/** A new HTTPS connection with one request over HTTP/1.1. It is closed at the response, or after the timeout. */
export function visit(port: number, host: string, tally: Tally, timeoutMs: number): TLSSocket {
  const socket = dial(port, tally.sent++, 'http/1.1');
  const timer = setTimeout(() => socket.destroy(), timeoutMs);
  socket.write(`GET / HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
  return socket
    .once('close', () => clearTimeout(timer))
    .once('data', (data: Buffer) => {
      tally[data.toString('latin1', 9, 12) === '200' ? 'good' : 'refused']++;
      socket.destroy();
    });
}
