// The rows of docs/reference/limits.md about a proxy's fixed tables, and about long uptimes.

import { ledgers } from '#proxy/common/contract/reports/budgets.ts';
import { maxCachedNames } from '#proxy/common/process/dns/name-cache.ts';
import { maxTimerMs } from '#proxy/common/process/timers.ts';
import { maxBusyInstances } from '#proxy/filters/function/slots.ts';
import { maxClientLimiters } from '#proxy/limits/rate/client-table.ts';
import { maxFleetCounters } from '#proxy/limits/rate/fleet-counter-table.ts';
import { arenaBlocks } from '#proxy/runtime/threads/shared-arena.ts';
import { count } from '../amounts.ts';

const fill = (table: string): string => `\`easegress_proxy_table_fill_ratio{table="${table}"}\``;
const crowded = '`easegress_filter_events_total{event="crowded"}`';

export const tableRows = [
  [
    'delay of a timeout or interval',
    `${Math.floor(maxTimerMs / 86_400_000)} days`,
    'none',
    'a longer one may end after this time',
  ],
  [
    'former versions of [Custom filters](filters/custom.md), which stay in memory until the proxy restarts',
    'unlimited; each takes about four times the size of its code in every data thread',
    'none',
    'memory grows with each edit of the code; `process_resident_memory_bytes`',
  ],
  [
    'table of the counters that threads share, for rate limits, circuit breakers, pools, TCP routes and functions. An entry is freed when its object is gone and its last request has ended, but not while its route is only closed',
    `${count(arenaBlocks)} blocks; a rate limit takes 2, or 4 with \`maxConcurrent\`, a typical circuit breaker 3, and \`maxConcurrentRequests\` 18, or 36 on a route`,
    'none',
    `further limits count per thread, which \`easegress status\` and \`easegress_proxy_unshared_limits\` show; ${fill('counters')}`,
  ],
  [
    'table of the clients that have their own rate or concurrency limit',
    `${count(maxClientLimiters)}, and a quarter of that for one limit`,
    'none',
    `further clients share one allowance; ${crowded}, ${fill('clients')}`,
  ],
  [
    'totals that a proxy holds for the quotas and budgets of Consumers; for the `consumers` of AIGatewayControllers',
    `${count(ledgers.usage.rows)}; ${count(ledgers.tokens.rows)}`,
    'none',
    `503 for further ones; ${fill('usage')}, ${fill('tokens')}`,
  ],
  [
    "cached DNS answers for the gateway's own calls, such as those to an identity provider, per data thread",
    count(maxCachedNames),
    'none',
    `the least recently used name is dropped, and resolved again at its next call; ${fill('dns')}`,
  ],
  [
    'table of the busy instances of functions that have a `concurrency`',
    count(maxBusyInstances),
    'none',
    `calls of further instances wait; ${fill('instances')}`,
  ],
  [
    'table of the rate limits with `scope: fleet`, with a counter for each route or client in a period',
    `${count(maxFleetCounters)}; above half of that, a few clients may not get a counter`,
    'none',
    `further clients are limited per proxy; ${crowded}, ${fill('fleet')}`,
  ],
] as const;
