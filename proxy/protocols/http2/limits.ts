import { answerHeadLimits, connectionLimits, type ConnectionLimits } from '#proxy/protocols/http/limits.ts';

export interface Http2Limits {
  /** Maximum concurrent requests of a client (RFC 9113 5.1.2). */
  readonly maxStreams: number;
  /**
   * The requests that are read before other connections of the thread get their turn. A read of 64 KB can contain a
   * thousand requests. The thread's backlog does not see the rest, which is harmless as long as `maxStreams` is small.
   */
  readonly requestsPerTurn: number;
  /** Initial receive windows in bytes, for a stream and the connection. They limit the data held for slow readers. */
  readonly streamWindow: number;
  readonly connectionWindow: number;
  /** How much the connection's window may grow for a distant peer. One stream gets at most half of that. */
  readonly maxWindowGrowth: number;
  /** Maximum total size of the heads of concurrent requests. A single request may exceed it. */
  readonly headsUnderWay: number;
  /** Allowed stream resets, by the peer or because of its errors: burst size, and rate per second. */
  readonly resetBurst: number;
  readonly resetsPerSecond: number;
  /** Burst size and rate for frames without effect on requests (PING, SETTINGS, PRIORITY, empty DATA …). */
  readonly idleFrameBurst: number;
  readonly idleFramesPerSecond: number;
}

export interface StreamLimits extends ConnectionLimits {
  readonly http2: Http2Limits;
}

export const http2Limits: Http2Limits = {
  maxStreams: 100,
  requestsPerTurn: 16,
  streamWindow: 256 * 1024,
  connectionWindow: 1024 * 1024,
  maxWindowGrowth: 16 * 1024 * 1024,
  headsUnderWay: 1024 * 1024,
  resetBurst: 200,
  resetsPerSecond: 33,
  idleFrameBurst: 1000,
  idleFramesPerSecond: 200,
};

/**
 * The limits for the clients and servers of a sidecar. Without a sidecar, applications could open any number of
 * streams, cancel them at any rate, and pause some without stalling the rest. These limits are high so that such
 * applications keep working. The memory budget still applies.
 */
export const sidecarHttp2Limits: Http2Limits = {
  ...http2Limits,
  maxStreams: 65_536,
  // One connection may carry a whole rush. Unread requests and their cancellations would be hidden from the thread's
  // backlog, so the sidecar would refuse nothing, and would serve calls whose clients have long given up.
  // A flood of resets still ends the connection's turn (abuse-budget.ts).
  requestsPerTurn: Infinity,
  connectionWindow: 16 * 1024 * 1024,
  headsUnderWay: 64 * 1024 * 1024,
  resetBurst: Infinity,
  idleFrameBurst: Infinity,
};

/**
 * The size of a head that upstream servers are told they may send. It is the highest limit of any Proxy filter, because
 * the actual limit depends on the request.
 */
export const announcedHeadBytes = answerHeadLimits(10_000).maxHeaderBytes;

export const streamLimits: StreamLimits = { ...connectionLimits, http2: http2Limits };
