// The rows of docs/reference/limits.md about overload. docs/operations/overload.md explains them.

import { maxWaitMs, shortWaitMs } from '#proxy/listeners/overload/wait-queue.ts';
import { shortMemoryShare } from '#proxy/runtime/worker/pressure-watch.ts';

const counted = '503 `Overloaded` with `Retry-After`; `easegress_overload_refused_total`';

export const overloadRows = [
  [
    'wait of a new request or TLS handshake on [an overloaded thread](../operations/overload.md#cpu)',
    `${maxWaitMs / 1000} s; ${shortWaitMs} ms for a request while its host's clients give up`,
    '`--early-refusal`',
    counted,
  ],
  [
    'memory of the container, without what the kernel can reclaim',
    `${100 * shortMemoryShare} % of its limit`,
    'the memory limit',
    `idle connections close, and new requests to [the backends with the most requests in progress](../operations/overload.md#connections-and-memory) get ${counted}`,
  ],
] as const;
