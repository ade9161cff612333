// The push server: one bidirectional HTTP/2 stream per proxy, over TLS. It authenticates the peer, opens a session and
// carries bytes. The session interprets them.
//
//   TCP ─▶ TLS ─▶ POST + token ─▶ verifier ─▶ session          each step within 5 s, all of them counted and bounded

import {
  createSecureServer,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo } from 'node:net';
import { repeatContained } from '#proxy/common/process/clock.ts';
import { encodeMessage, FramingError } from '#proxy/common/contract/framing.ts';
import { streamPath } from '#proxy/common/contract/messages.ts';
import { serviceClaimHeader } from '#proxy/common/contract/sidecar.ts';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import { listen, trackSockets } from '#proxy/common/process/http-server.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { UnverifiedConnections } from '#proxy/common/process/unverified-connections.ts';
import { certificateMs, oldestTls, unverifiedLimits } from '#proxy/common/process/unverified-limits.ts';
import { TimeShares, type TimeShare } from '#proxy/common/process/time-shares.ts';
import { contain, containBug } from '#proxy/common/process/contain.ts';
import { ThrottledLog, handshakeReason } from './throttled-log.ts';
import { proxyHandler, type StreamHandler, type StreamSession } from './stream-handler.ts';
import type { Outlet } from './sessions/session.ts';
import type { Sessions } from './sessions/sessions.ts';
import type { IdentityVerifier, VerifiedIdentity } from './verifier.ts';

export interface PushServerOptions {
  readonly address: Address;
  /** Called at the start and then daily: certificates are renewed without a restart. */
  readonly certificate: () => KeyedCertificate;
  readonly verifier: IdentityVerifier;
  readonly sessions: Sessions;
  /** True while proxies should use another replica. */
  readonly unready?: () => boolean;
  /** Other stream handlers on this port, by path. */
  readonly handlers?: ReadonlyMap<string, StreamHandler>;
  readonly log: Log;
  readonly times?: PushTimes;
  /** Connections whose token was not verified yet. */
  readonly maxUnauthenticated?: number;
}

/** Defaults in milliseconds; tests override them. */
export const pushTimes = {
  authenticate: unverifiedLimits.stepMs,
  ping: 10_000,
  goodbye: 1_000,
  certificate: certificateMs,
};
export type PushTimes = typeof pushTimes;

export interface PushCounts {
  bytesOut: number;
  bytesIn: number;
  handshake: number;
  wrongToken: number;
  /** For any other reason. */
  refused: number;
  timedOut: number;
  broken: number;
  /** How often reading from a peer was paused. */
  slowed: number;
}

export interface PushServer extends AsyncDisposable {
  readonly port: number;
  readonly counts: Readonly<PushCounts>;
  readonly unverifiedSockets: Readonly<UnverifiedConnections>;
  /** Reloads the certificate for new connections. Existing connections stay open. */
  renew(): void;
}

const windowBytes = 1024 * 1024;

/** CPU budget for reading from one proxy: enough for a table of 100,000 units, but not for a flood. */
const readingShare: TimeShare = { burstMs: 1_000, share: 0.1, leastMs: 0.2 };

/** Resolves once the server is listening. */
export async function startPushServer(options: PushServerOptions): Promise<PushServer> {
  const { sessions, log, certificate, times = pushTimes } = options;
  const counts: PushCounts = {
    bytesOut: 0,
    bytesIn: 0,
    handshake: 0,
    wrongToken: 0,
    refused: 0,
    timedOut: 0,
    broken: 0,
    slowed: 0,
  };
  const issued = certificate();
  const server = createSecureServer({
    cert: issued.certificate,
    key: issued.key,
    minVersion: oldestTls,
    handshakeTimeout: times.authenticate,
    // A proxy needs only a few header fields and one stream.
    maxHeaderListPairs: 32,
    maxSessionMemory: 16,
    settings: {
      enablePush: false,
      maxConcurrentStreams: 2,
      maxHeaderListSize: 16 * 1024,
      initialWindowSize: windowBytes,
    },
  });
  const { verifier, unready = () => false } = options;
  const handlers = new Map([[streamPath, proxyHandler(sessions, verifier, unready)], ...(options.handlers ?? [])]);
  const connections = new Set<PushConnection>();
  const destroySockets = trackSockets(server);
  // Count from the TCP accept, because a peer that never starts a handshake also holds a descriptor.
  const unverifiedSockets = new UnverifiedConnections(
    server,
    options.maxUnauthenticated ?? unverifiedLimits.connections,
  );
  server.on('session', (session) => {
    const connection = new PushConnection(session, { log, times, counts, unverifiedSockets, throttledLog, handlers });
    connections.add(connection);
    session.on('close', () => connections.delete(connection));
  });
  const throttledLog = new ThrottledLog(log, () => performance.now());
  // A broken handshake or session affects only its own peer.
  server.on('tlsClientError', (error, socket) => {
    counts.handshake++;
    throttledLog.warn(socket.remoteAddress ?? '', 'a TLS handshake failed', { reason: handshakeReason(error) });
  });
  server.on('sessionError', () => counts.broken++);
  await listen(server, options.address);
  const renew = (): void => {
    const next = certificate();
    server.setSecureContext({ cert: next.certificate, key: next.key, minVersion: oldestTls });
  };
  const renewal = repeatContained(times.certificate, renew);
  const { port } = server.address() as AddressInfo;
  log.info({ port }, 'listening for proxies');
  return {
    port,
    counts,
    unverifiedSockets,
    renew,
    async [Symbol.asyncDispose]() {
      clearInterval(renewal);
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      sessions.end('operator is going away');
      const timeoutTimer = setTimeout(destroySockets, times.goodbye);
      for (const connection of connections) connection.close();
      await closed;
      clearTimeout(timeoutTimer);
    },
  };
}

interface ConnectionDeps {
  readonly log: Log;
  readonly times: PushTimes;
  readonly counts: PushCounts;
  readonly unverifiedSockets: UnverifiedConnections;
  readonly throttledLog: ThrottledLog;
  readonly handlers: ReadonlyMap<string, StreamHandler>;
}

/** One TCP connection. It carries one push stream; anything else on it is refused. */
class PushConnection {
  private readonly session: ServerHttp2Session;
  private readonly deps: ConnectionDeps;
  private readonly timeoutTimer: NodeJS.Timeout;
  private pings: NodeJS.Timeout | null = null;
  private late: NodeJS.Timeout | null = null;
  private pausing: NodeJS.Timeout | null = null;
  private used = false;

  constructor(session: ServerHttp2Session, deps: ConnectionDeps) {
    this.session = session;
    this.deps = deps;
    this.timeoutTimer = setTimeout(() => {
      deps.counts.timedOut++;
      session.destroy();
    }, deps.times.authenticate);
    session.on('error', () => deps.counts.broken++);
    session.on('close', () => this.clear());
    session.on('stream', (stream, headers) => {
      stream.on('error', () => deps.counts.broken++);
      void contain(
        { work: 'connection' },
        () => this.accept(stream, headers),
        () => this.session.destroy(),
      );
    });
  }

  close(): void {
    if (!this.session.destroyed) this.session.close();
  }

  private async accept(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): Promise<void> {
    const handler = this.deps.handlers.get(headers[':path'] ?? '');
    if (handler === undefined || headers[':method'] !== 'POST') return this.refuse(stream, 404);
    if (this.used) return this.refuse(stream, 409);
    this.used = true;
    const token = /^Bearer ([\x21-\x7e]+)$/.exec(headers.authorization ?? '')?.[1];
    const { remoteAddress, remotePort } = this.session.socket;
    const address = remoteAddress ?? '';
    if (token === undefined) return this.refuse(stream, 401);
    const service = headers[serviceClaimHeader];
    const peer = typeof service === 'string' ? { address, service } : { address };
    let identity: VerifiedIdentity | null;
    try {
      identity = await handler.verifier.verify(token, peer);
    } catch (error) {
      this.deps.throttledLog.warn(address, 'a token could not be verified', { err: error });
      return this.refuse(stream, 503);
    }
    if (stream.destroyed) return;
    if (identity === null) {
      this.deps.throttledLog.warn(address, 'a connection with a wrong token was refused');
      return this.refuse(stream, 401, 'wrongToken');
    }
    const renew = (fresh: string): Promise<VerifiedIdentity | null> => handler.verifier.verify(fresh, peer);
    const carried = this.carry(stream, handler, (outlet) => handler.open(identity, outlet, renew));
    if (carried) this.deps.unverifiedSockets.vouch({ remoteAddress, remotePort });
  }

  private refuse(stream: ServerHttp2Stream, status: number, cause: 'refused' | 'wrongToken' = 'refused'): void {
    this.deps.counts[cause]++;
    if (stream.destroyed) return;
    stream.respond({ ':status': status }, { endStream: true });
    this.session.close();
  }

  /** Returns false if there is no capacity for the stream. */
  private carry(
    stream: ServerHttp2Stream,
    handler: StreamHandler,
    open: (outlet: Outlet<{ readonly type: string }>) => StreamSession | null,
  ): boolean {
    const { counts } = this.deps;
    const outlet: Outlet<{ readonly type: string }> = {
      send: (message) => {
        if (stream.destroyed || stream.writableEnded) return true;
        const bytes = encodeMessage(message);
        counts.bytesOut += bytes.length;
        return stream.write(bytes);
      },
      close: () => {
        stream.end();
        this.session.close();
        // A peer that does not read would keep it open for ever.
        this.late ??= setTimeout(() => this.session.destroy(), this.deps.times.goodbye);
      },
    };
    const streamSession = open(outlet);
    if (streamSession === null) {
      this.refuse(stream, 503);
      return false;
    }
    clearTimeout(this.timeoutTimer);
    stream.respond({ ':status': 200 });
    const reading = new TimeShares(() => performance.now(), readingShare, 1);
    stream.on('data', (chunk: Buffer) => {
      counts.bytesIn += chunk.length;
      if (streamSession.over) return;
      const begun = performance.now();
      try {
        streamSession.take(chunk);
      } catch (error) {
        counts.broken++;
        if (error instanceof FramingError) streamSession.end(error.message);
        else {
          containBug({ work: 'connection' }, error);
          this.session.destroy();
        }
      }
      reading.take('', performance.now() - begun);
      if (handler.paced) this.pause(stream, reading.waitMs(''));
    });
    const guarded = (work: () => void): void => contain({ work: 'connection' }, work, () => this.session.destroy());
    stream.on('drain', () => guarded(() => streamSession.writable()));
    stream.on('end', () => guarded(() => streamSession.closed()));
    stream.on('close', () => {
      guarded(() => streamSession.closed());
      this.session.close();
    });
    this.pings = setInterval(() => this.ping(), this.deps.times.ping);
    return true;
  }

  /** While paused, flow control limits the peer to one window of data. */
  private pause(stream: ServerHttp2Stream, ms: number): void {
    if (ms === 0) return;
    this.deps.counts.slowed++;
    stream.pause();
    this.pausing = setTimeout(() => stream.resume(), ms);
  }

  /** Detects a peer that disappeared without closing the connection. */
  private ping(): void {
    if (this.late !== null || this.session.destroyed) return;
    this.late = setTimeout(() => this.session.destroy(), this.deps.times.ping);
    this.session.ping((error) => {
      if (error !== null || this.late === null || this.session.closed) return;
      clearTimeout(this.late);
      this.late = null;
    });
  }

  private clear(): void {
    clearTimeout(this.timeoutTimer);
    if (this.pings !== null) clearInterval(this.pings);
    if (this.late !== null) clearTimeout(this.late);
    if (this.pausing !== null) clearTimeout(this.pausing);
  }
}
