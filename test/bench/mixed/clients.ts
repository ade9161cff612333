// Plays visits against one gateway, and checks every response.

import { once } from 'node:events';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, createSecureContext, type TLSSocket } from 'node:tls';
import { cipherSuite, keyGroup } from '../compare/load.ts';
import type { Site } from './sites.ts';
import type { Call, Visit } from './visits.ts';

interface Reply {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Readable;
}

interface Connection extends Disposable {
  send(call: Call): Promise<Reply>;
}

const secureContext = createSecureContext({ ciphers: cipherSuite, ecdhCurve: keyGroup });
const browsingPauseMs = 250;
const retryAfterMs = 1000;
/** Visits that all began at once would be a storm of handshakes. */
const staggerMs = 10;
const patienceMs = 30_000;

export class Clients {
  /** For each correct response so far, its time in milliseconds without the time for which the origin has held it back. */
  readonly latencies: number[] = [];
  /** Visits that have ended early, because the gateway closed the connection in its handshake or responded with 503. */
  refusedVisits = 0;
  readonly faults: string[] = [];
  private readonly port: number;
  private readonly tickets = new Map<Site, Buffer>();

  constructor(port: number) {
    this.port = port;
  }

  /**
   * Repeats the visits at `rate` requests a second, however slow the gateway is. After the signal, each open visit
   * finishes its current step.
   */
  async run(visits: readonly Visit[], rate: number, signal: AbortSignal): Promise<void> {
    const begun: Promise<unknown>[] = [];
    for (let due = performance.now(); !signal.aborted;) {
      for (const visit of visits) {
        if (signal.aborted) break;
        begun.push(this.play(visit, browsingPauseMs, signal));
        due += (1000 * visit.steps.flat().length) / rate;
        await sleep(Math.max(0, due - performance.now()));
      }
    }
    await Promise.all(begun);
  }

  /** Repeats the visits as fast as the gateway serves them. `open` of them run at once, without pauses. */
  async saturate(visits: readonly Visit[], open: number, signal: AbortSignal): Promise<void> {
    let next = 0;
    const visitInTurn = async (delayMs: number): Promise<void> => {
      await sleep(delayMs);
      for (let visit; !signal.aborted && (visit = visits[next++ % visits.length]);) await this.play(visit, 0, signal);
    };
    await Promise.all(Array.from({ length: open }, (_, index) => visitInTurn(index * staggerMs)));
  }

  /** Resolves after the handshake, and rejects if the gateway does not show the site's certificate. */
  async connect({ site, protocol, address, resumesTls }: Visit): Promise<TLSSocket> {
    const session = resumesTls ? this.tickets.get(site) : undefined;
    if (resumesTls) this.tickets.delete(site);
    const tcp = { host: '127.0.0.1', port: this.port, localAddress: address };
    const tls = { servername: site.host, ALPNProtocols: [protocol], secureContext, session, rejectUnauthorized: false };
    const socket = connect({ ...tcp, ...tls }).setNoDelay();
    socket.on('session', (ticket: Buffer) => this.tickets.set(site, ticket));
    using _timeout = setTimeout(() => socket.destroy(new Error(`no handshake for ${patienceMs} ms`)), patienceMs);
    await once(socket, 'secureConnect');
    if (socket.isSessionReused() || socket.getPeerX509Certificate()?.checkHost(site.host) !== undefined) return socket;
    socket.destroy();
    throw new Error('the certificate is not for this host');
  }

  private async play(visit: Visit, pauseMs: number, signal: AbortSignal): Promise<void> {
    try {
      if (await this.browse(visit, pauseMs, signal)) return;
      this.refusedVisits++;
      await sleep(retryAfterMs);
    } catch (error) {
      this.faults.push(`${visit.site.host}, ${visit.protocol}: ${String(error)}`);
    }
  }

  /** Resolves to false if the gateway has refused the handshake or a call. */
  private async browse(visit: Visit, pauseMs: number, signal: AbortSignal): Promise<boolean> {
    const { site, protocol, steps } = visit;
    const socket = await this.connect(visit).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ECONNRESET') throw error;
    });
    if (socket === undefined) return false;
    using connection = (protocol === 'h2' ? overHttp2 : overHttp1)(socket, site.host);
    using timeout = setTimeout(() => socket.destroy(new Error(`no response for ${patienceMs} ms`)), patienceMs);
    for (const step of steps) {
      timeout.refresh();
      const served = await Promise.all(step.map((call) => this.ask(connection, site, call)));
      if (served.includes(false)) return false;
      await sleep(pauseMs);
      if (signal.aborted) break;
    }
    return true;
  }

  /** Resolves to false if the gateway has refused the call, and rejects if the response is wrong. */
  private async ask(connection: Connection, { extra }: Site, call: Call): Promise<boolean> {
    const began = performance.now();
    const { status, headers, body } = await connection.send(call);
    let size = 0;
    await finished(
      body.on('data', (chunk: Buffer) => (size += chunk.length)),
      { writable: false },
    );
    if (status === 503) return false;
    if (status !== call.expected.status || size !== call.expected.size)
      throw new Error(`${call.path} got ${status} with ${size} bytes`);
    const [sentPath = ''] = call.path.split('?');
    if (headers['x-path'] !== (extra === 'rewrite' ? sentPath.replace(/^\/api/, '') : sentPath))
      throw new Error(`${sentPath} reached the origin as ${String(headers['x-path'])}`);
    const needsCors = extra === 'cors' && 'origin' in call.headers;
    for (const name of ['strict-transport-security', ...(needsCors ? ['access-control-allow-origin'] : [])])
      if (headers[name] === undefined) throw new Error(`${call.path} got no ${name}`);
    this.latencies.push(performance.now() - began - Number(headers['x-waited-ms']));
    return true;
  }
}

const methodOf = ({ bodyBytes }: Call): string => (bodyBytes > 0 ? 'POST' : 'GET');

function overHttp2(socket: TLSSocket, host: string): Connection {
  // Like a browser's, the windows are so large that they never delay a response.
  const settings = { initialWindowSize: 6 * 2 ** 20 };
  const session = http2.connect(`https://${host}`, { createConnection: () => socket, settings });
  session.once('connect', () => session.setLocalWindowSize(15 * 2 ** 20));
  // An error of the session also fails its current or next stream.
  session.on('error', () => {});
  return {
    send: (call) =>
      new Promise((resolve, reject) => {
        const target = { ':method': methodOf(call), ':authority': host, ':path': call.path };
        const stream = session.request({ ...target, ...call.headers });
        stream.on('response', (headers) => resolve({ status: headers[':status'] ?? 0, headers, body: stream }));
        stream.on('error', reject).on('close', () => reject(closedEarly));
        if (call.bodyBytes > 0) stream.end('y'.repeat(call.bodyBytes));
      }),
    [Symbol.dispose]: () => session.close(),
  };
}

const closedEarly = new Error('the stream was closed before its response');

function overHttp1(socket: TLSSocket, host: string): Connection {
  const agent = Object.assign(new http.Agent({ keepAlive: true }), { createConnection: () => socket });
  return {
    send: (call) =>
      new Promise((resolve, reject) => {
        if (socket.destroyed) throw new Error('the gateway has closed the connection');
        const headers = { Host: host, ...call.headers };
        const request = http.request({ agent, method: methodOf(call), path: call.path, headers });
        request.on('response', (body) => resolve({ status: body.statusCode ?? 0, headers: body.headers, body }));
        request.on('error', reject).end('y'.repeat(call.bodyBytes));
      }),
    [Symbol.dispose]: () => void socket.end(),
  };
}
