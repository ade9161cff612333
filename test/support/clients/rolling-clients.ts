// Clients that keep sending while gateways are replaced behind a load balancer. Each reconnects when its protocol
// announces the end of the connection, and counts what it could not finish.

import { once } from 'node:events';
import { connect as connectHttp2, type ClientHttp2Session } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import { WebSocket } from 'ws';
import { get, KeptConnection } from './answers.ts';

export interface RollingLoad {
  readonly address: string;
  readonly plain: number;
  readonly secure: number;
  readonly ca: string;
  readonly host: string;
  over: boolean;
}

export interface Tally {
  /** Requests, messages or whole calls. */
  done: number;
  /** Connections closed at the request of the gateway. */
  moved: number;
  readonly failures: string[];
}

export function tally(): Tally {
  return { done: 0, moved: 0, failures: [] };
}

const pauseMs = 40;
const pause = (): Promise<void> => sleep(Math.random() * pauseMs);

/** Sends requests in sequence on a keep-alive connection. */
export async function keptRequests(load: RollingLoad, counts: Tally): Promise<void> {
  let connection = new KeptConnection(load.plain, load.address);
  for (let n = 0; !load.over; n++) {
    if (connection.raw.ended || connection.raw.closed) {
      // The connection was idle, and closed before the next request.
      counts.moved++;
      connection = await anew(connection, load);
    }
    try {
      const { status, body, headers } = await connection.ask(get(`/echo?n=${n}`, load.host));
      if (status !== 200 || !body.includes(`n=${n}`)) counts.failures.push(`HTTP/1.1: ${status} ${body.slice(0, 100)}`);
      else counts.done++;
      if (headers.get('connection')?.[0] === 'close') {
        counts.moved++;
        connection = await anew(connection, load);
      }
    } catch (error) {
      counts.failures.push(`HTTP/1.1: ${String(error)}`);
      connection = await anew(connection, load);
    }
    await pause();
  }
  await connection[Symbol.asyncDispose]();
}

async function anew(former: KeptConnection, load: RollingLoad): Promise<KeptConnection> {
  await former[Symbol.asyncDispose]();
  return new KeptConnection(load.plain, load.address);
}

/** A session that reconnects after a GOAWAY. */
export class Sessions {
  private readonly load: RollingLoad;
  private readonly counts: Tally;
  private session: ClientHttp2Session | null = null;

  constructor(load: RollingLoad, counts: Tally) {
    this.load = load;
    this.counts = counts;
  }

  current(): ClientHttp2Session {
    const { load, counts } = this;
    if (this.session !== null && !this.session.closed && !this.session.destroyed) return this.session;
    const session = connectHttp2(`https://${load.host}:${load.secure}`, {
      ca: load.ca,
      servername: load.host,
      host: load.address,
      lookup: (_name, _options, done) => done(null, [{ address: load.address, family: 4 }]),
    });
    session.on('error', (error) => counts.failures.push(`HTTP/2: ${String(error)}`));
    session.once('goaway', (code) => {
      if (code !== 0) counts.failures.push(`HTTP/2: GOAWAY ${code}`);
      if (this.session !== session) return;
      this.session = null;
      counts.moved++;
    });
    this.session = session;
    return session;
  }

  async close(): Promise<void> {
    const { session } = this;
    if (session === null || session.destroyed) return;
    const closed = once(session, 'close');
    session.close();
    await closed;
  }
}

/** RFC 9113, 8.7: a refused stream has not been processed, so it is retried on the current connection. */
const asksAgain = 3;

/** Requests over HTTP/2, two at a time. */
export async function streams(load: RollingLoad, counts: Tally): Promise<void> {
  const sessions = new Sessions(load, counts);
  const ask = async (n: number, refused = 0): Promise<void> => {
    const stream = sessions.current().request({ ':path': `/echo?n=${n}` });
    let status = 0;
    let body = '';
    stream.on('response', (headers) => (status = Number(headers[':status'])));
    stream.setEncoding('utf8').on('data', (text: string) => (body += text));
    try {
      await once(stream, 'close');
      if (status === 200 && body.includes(`n=${n}`)) counts.done++;
      else counts.failures.push(`HTTP/2: ${status} ${body.slice(0, 100)}`);
    } catch (error) {
      const again = String(error).includes('REFUSED_STREAM') && refused < asksAgain;
      if (again) await ask(n, refused + 1);
      else counts.failures.push(`HTTP/2: ${String(error)}`);
    }
  };
  for (let n = 0; !load.over; n += 2) {
    await Promise.all([ask(n), ask(n + 1)]);
    await pause();
  }
  await sessions.close();
}

/** A bidirectional call that lasts until the gateway shuts down, and that the client then ends cleanly. */
export async function calls(load: RollingLoad, counts: Tally): Promise<void> {
  const sessions = new Sessions(load, counts);
  while (!load.over) {
    const session = sessions.current();
    let gotGoaway = false;
    session.once('goaway', () => (gotGoaway = true));
    const call = session.request({ ':method': 'POST', ':path': '/mirror', 'content-type': 'application/x-test' });
    let got = '';
    let ended = false;
    let wake = (): void => undefined;
    call.setEncoding('utf8');
    call.on('data', (text: string) => {
      got += text;
      wake();
    });
    call.on('end', () => (ended = true));
    call.on('close', () => wake());
    call.on('error', (error) => counts.failures.push(`call: ${String(error)}`));
    for (let n = 0; !gotGoaway && !load.over && !call.closed; n++) {
      call.write(`message ${n};`);
      while (!got.endsWith(`message ${n};`) && !call.closed) await new Promise<void>((resolve) => (wake = resolve));
      await pause();
    }
    if (!call.closed) {
      const closed = once(call, 'close');
      call.end();
      await closed;
    }
    if (ended && (gotGoaway || load.over)) counts.done++;
    else counts.failures.push(`call: ended after ${JSON.stringify(got.slice(-20))}, code ${call.rstCode}`);
  }
  await sessions.close();
}

/**
 * Sends messages and waits for their echoes. A socket that is closed with 1001 is replaced, alternating between TLS and
 * cleartext.
 */
export async function webSockets(load: RollingLoad, counts: Tally): Promise<void> {
  const urls = [`ws://${load.address}:${load.plain}/ws`, `wss://${load.address}:${load.secure}/ws`];
  for (let n = Math.round(Math.random()); !load.over; n++) {
    const options = { headers: { host: load.host }, ca: load.ca, servername: load.host };
    const socket = new WebSocket(urls[n % 2] ?? '', options);
    const closed = new Promise<number>((resolve) => socket.once('close', resolve));
    socket.on('error', (error) => counts.failures.push(`WebSocket: ${String(error)}`));
    await Promise.race([once(socket, 'open').catch(() => undefined), closed]);
    while (socket.readyState === WebSocket.OPEN && !load.over) {
      const text = `${Math.random()}`;
      const echo = new Promise<string>((resolve) => socket.once('message', (data: Buffer) => resolve(data.toString())));
      socket.send(text);
      const answer = await Promise.race([echo, closed]);
      if (answer === text) counts.done++;
      else if (typeof answer === 'string') counts.failures.push(`WebSocket: ${answer} for ${text}`);
      await pause();
    }
    if (socket.readyState === WebSocket.OPEN) socket.close(1000);
    const code = await closed;
    if (code === 1001) counts.moved++;
    else if (code !== 1000 && code !== 1005) counts.failures.push(`WebSocket: closed with ${code}`);
  }
}
