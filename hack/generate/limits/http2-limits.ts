import { maxUntaken } from '#proxy/protocols/http2/connection.ts';
import { http2Limits as http2 } from '#proxy/protocols/http2/limits.ts';
import { minRoundTripMs } from '#proxy/protocols/http2/growing-windows.ts';
import { count, size } from '../amounts.ts';

const none = 'none';

export const http2Rows = [
  ['HTTP/2: concurrent streams of a connection', count(http2.maxStreams), none, 'REFUSED_STREAM'],
  [
    'HTTP/2: receive window of a stream; of a connection',
    `${size(http2.streamWindow)}; ${size(http2.connectionWindow)}. From a round trip of ${minRoundTripMs} ms, fast readers get up to ${size(http2.maxWindowGrowth / 2)}; ${size(http2.maxWindowGrowth)} more`,
    none,
    'the client or server waits',
  ],
  [
    'HTTP/2 and HTTP/3: growth of all receive windows of a data thread',
    "half of one address's share of the memory for clients, at most a quarter of that memory; none while half of it is in use",
    '`--memory-budget`, `--memory-share`',
    'windows stay smaller',
  ],
  [
    'HTTP/2: total size of the heads of concurrent requests',
    size(http2.headsUnderWay),
    none,
    'REFUSED_STREAM, `Overloaded`; a single request may exceed it',
  ],
  [
    'HTTP/2: streams that are refused, malformed, or reset within 500 ms',
    `${count(http2.resetBurst)} at once, then ${http2.resetsPerSecond}/s; for \`trustedPeers\` one more per response`,
    none,
    'GOAWAY, `BadRequest`',
  ],
  [
    'HTTP/2: frames without effect on any request',
    `${count(http2.idleFrameBurst)} at once, then ${http2.idleFramesPerSecond}/s`,
    none,
    'GOAWAY, `BadRequest`',
  ],
  [
    'HTTP/2: responses (without bodies) that a client has not read',
    size(maxUntaken),
    none,
    'the proxy stops reading from the connection',
  ],
] as const;
