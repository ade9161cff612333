// Runs one case on a lane: sends the client's bytes, split as requested, drives the origin, and returns what both sides
// saw. It checks nothing itself.

import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { type Cuts, type Lane, type LaneUser, OriginSide, writeCut } from './lane.ts';
import { readAnswers, readRequests } from './messages.ts';
import type { Case, Seen } from './row.ts';

export { OriginSide };

const timeoutMs = 8000;

/** The client of a case. */
export class ClientSide {
  /** Everything received, one character per byte. */
  text = '';
  ended = false;
  closed = false;
  error = '';
  /** The last TLS session that the gateway issued, in OpenSSL's encoding. */
  session: Buffer | null = null;
  private readonly socket: Socket;
  private readonly lane: Lane;
  private readonly cuts: Cuts;
  private readonly heads: readonly number[];
  private watchers: (() => void)[] = [];

  constructor(lane: Lane, cuts: Cuts, one: Case) {
    this.lane = lane;
    this.cuts = cuts;
    this.heads = one.heads ?? [];
    this.socket = openSocket(lane, one);
    this.socket.on('session', (session: Buffer) => {
      this.session = session;
      this.wake();
    });
    this.socket.on('data', (data: Buffer) => {
      this.text += data.toString('latin1');
      this.wake();
    });
    this.socket.on('end', () => {
      this.ended = true;
      this.wake();
    });
    this.socket.on('error', (error: NodeJS.ErrnoException) => (this.error = error.code ?? error.message));
    this.socket.on('close', () => {
      this.closed = true;
      this.wake();
    });
  }

  send(text: string): Promise<void> {
    return writeCut(this.socket, text, this.cuts);
  }

  /** Sends FIN but keeps reading. */
  end(): void {
    this.socket.end();
  }

  reset(): void {
    this.socket.resetAndDestroy();
  }

  /** The number of final responses so far. */
  get answers(): number {
    return this.read().messages.filter(({ start, whole }) => whole && (start[1] >= '200' || start[1] === '101')).length;
  }

  read(): ReturnType<typeof readAnswers> {
    return readAnswers(this.text, { heads: this.heads, ended: this.ended && this.error === '' });
  }

  /** Resolves when `holds` is true, the connection has ended, or the timeout has passed. */
  async until(holds: () => boolean): Promise<void> {
    const late = Promise.withResolvers<void>();
    const timer = setTimeout(() => late.resolve(), timeoutMs);
    let over = false;
    void late.promise.then(() => (over = true));
    while (!holds() && !this.closed && !over) {
      await Promise.race([new Promise<void>((resolve) => this.watchers.push(resolve)), late.promise]);
    }
    clearTimeout(timer);
  }

  received(text: string): Promise<void> {
    return this.until(() => this.text.includes(text));
  }

  answered(count: number): Promise<void> {
    return this.until(() => this.answers >= count);
  }

  over(): Promise<void> {
    return this.until(() => this.ended);
  }

  /** Waits until `count` requests, complete or not, have reached the origin. */
  reached(count: number): Promise<void> {
    return this.until(() => this.lane.requestCount >= count);
  }

  /** Waits until `holds` is true for one of the origin's connections. */
  origin(holds: (connection: OriginSide) => boolean): Promise<void> {
    return this.until(() => this.lane.connections.some((connection) => holds(connection)));
  }

  destroy(): void {
    this.socket.destroy();
  }

  wake(): void {
    for (const watcher of this.watchers.splice(0)) watcher();
  }
}

function openSocket(lane: Lane, { tls, from, address: host = '127.0.0.1' }: Case): Socket {
  if (tls === undefined) {
    const own = from === undefined ? {} : { localAddress: from };
    return connect({ port: lane.port, host, ...own, allowHalfOpen: true, noDelay: true });
  }
  const { servername, protocol } = tls;
  const socket = connectTls({
    port: lane.tlsPort,
    host,
    servername,
    ALPNProtocols: [protocol],
    // The rows test the gateway's behaviour, not its identity.
    rejectUnauthorized: false,
  });
  return socket.setNoDelay(true);
}

export async function play(one: Case, lane: Lane, cuts: Cuts, log: Seen['log']): Promise<Seen> {
  const begun = performance.now();
  const used: Cuts = one.whole === true ? () => [] : cuts;
  // Set up the lane first, because the client may get a response straight away.
  const user: LaneUser = { cuts: used, changed: (connection) => react(connection, one, client) };
  lane.begin(user);
  const client = new ClientSide(lane, used, one);
  if (typeof one.client === 'string') await client.send(one.client);
  else await one.client(client);
  if (one.ends === true) await client.over();
  else await client.answered(one.answers ?? 1);
  const tookMs = performance.now() - begun;
  await lane.flush();

  const { messages, problem } = client.read();
  const connections = lane.connections
    .filter(({ text }) => text !== '')
    .map(({ text, ended, closed }) => ({ text, ended, closed }));
  const readings = connections.map(({ text }) => readRequests(text));
  const seen: Seen = {
    client: {
      text: client.text,
      interim: messages.filter(({ start }) => start[1] < '200' && start[1] !== '101'),
      answers: messages.filter(({ start }) => start[1] >= '200' || start[1] === '101'),
      problem,
      ended: client.ended || client.closed,
      error: client.error,
    },
    origin: {
      requests: readings.flatMap((reading) => reading.messages),
      connections,
      problem: readings.map((reading) => reading.problem).find((each) => each !== '') ?? '',
    },
    tookMs,
    log,
  };
  client.destroy();
  await lane.clear();
  return seen;
}

/** Handles new data at the origin: passes complete requests to the case, in order. */
function react(connection: OriginSide, one: Case, client: ClientSide): void {
  const origin = one.origin ?? ((side) => side.answer());
  if (one.early !== undefined) {
    if (connection.handled === 0 && connection.text.includes('\r\n\r\n')) {
      connection.handled = 1;
      one.early(connection);
    }
  } else {
    const { messages } = readRequests(connection.text);
    for (; connection.handled < messages.length; connection.handled++) {
      const request = messages[connection.handled];
      if (request?.whole !== true) break;
      origin(connection, request);
    }
  }
  client.wake();
}
