// The rows of docs/reference/limits.md about HTTP/3.

import { maxHandshakes, maxUnvalidated } from '#proxy/features/http3/transport/endpoint.ts';
import { maxRelayedPaths } from '#proxy/features/http3/transport/peer-relay.ts';
import { maxPeers } from '#proxy/features/http3/transport/peers.ts';
import { maxQueued } from '#proxy/features/http3/transport/thread-relay.ts';
import { http2Limits } from '#proxy/protocols/http2/limits.ts';
import { size } from '../amounts.ts';

export const http3Rows = [
  ['HTTP/3: streams of a connection; receive windows', 'as for HTTP/2', 'none', 'the client waits'],
  [
    'HTTP/3: response data of a connection that the client has not acknowledged',
    size(http2Limits.connectionWindow),
    'none',
    'responses wait, so this is the most per round trip',
  ],
  [
    'HTTP/3: handshakes in progress without address validation, per port and data thread',
    String(maxUnvalidated),
    'none',
    'clients get a Retry packet; `easegress_http3_retries_total`',
  ],
  [
    'HTTP/3: all handshakes in progress, per port and data thread',
    `${maxHandshakes.toLocaleString('en')}, at most a quarter of the memory for clients, and a quarter of the free memory while memory is short`,
    'none',
    'refused; `easegress_http3_refused_total`',
  ],
  [
    'HTTP/3: datagrams that wait for another thread',
    maxQueued.toLocaleString('en'),
    'none',
    'dropped; `easegress_http3_dropped_total`',
  ],
  [
    'HTTP/3: ports of other proxies that a proxy knows, with those that stopped in the last two minutes',
    maxPeers.toLocaleString('en'),
    'none',
    'their packets are dropped; `easegress_http3_unknown_total`',
  ],
  [
    'HTTP/3: paths of clients through other proxies, per port and data thread',
    maxRelayedPaths.toLocaleString('en'),
    'none',
    "responses on the least recently used path wait for its client's next packet; `easegress_http3_dropped_total`",
  ],
] as const;
