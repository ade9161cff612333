// The rows of docs/reference/limits.md about HTTP/3.

import { maxHandshakes, maxUnvalidated } from '#proxy/features/http3/transport/endpoint.ts';
import { maxQueued } from '#proxy/features/http3/transport/thread-relay.ts';

export const http3Rows = [
  [
    'open handshakes of [HTTP/3](../guides/http3.md) in a thread and port: without a Retry; all. Its streams have the limits of HTTP/2',
    `${maxUnvalidated}; ${maxHandshakes.toLocaleString('en')}`,
    'none',
    '`easegress_http3_retries_total`; `easegress_http3_refused_total`',
  ],
  [
    'QUIC datagrams that wait for another thread',
    maxQueued.toLocaleString('en'),
    'none',
    '`easegress_http3_dropped_total`',
  ],
] as const;
