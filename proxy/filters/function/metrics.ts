// The metrics of each function, and their counter cells.

import type { FilterMetrics } from '#proxy/common/contract/filter-schema.ts';

const failures = [
  'stopped',
  'queue_full',
  'no_instance',
  'busy',
  'timeout',
  'connection',
  'exception',
  'out_of_memory',
  'load_failed',
] as const;
export type FailureReason = (typeof failures)[number];

const plain = {
  cold_starts: {
    name: 'easegress_function_cold_starts_total',
    help: 'Requests that waited for an instance of the function to start.',
  },
  cold_start_wait_seconds: {
    name: 'easegress_function_cold_start_wait_seconds_total',
    help: 'Time that requests waited in the proxy for an instance of the function to start.',
  },
  retries: { name: 'easegress_function_retries_total', help: 'Further attempts of calls of the function.' },
} as const;

const asyncEvents = ['accepted', 'refused', 'succeeded', 'failed', 'cancelled', 'callback_failed'] as const;

export type FunctionCounter = FailureReason | keyof typeof plain | (typeof asyncEvents)[number];

export const functionMetrics: FilterMetrics = {
  prefix: 'easegress_function',
  label: 'function',
  what: 'for the function',
  failures,
  counters: [
    ...Object.values(plain),
    ...asyncEvents.map((event) => ({
      name: 'easegress_function_async_events_total',
      help: 'Events of asynchronous calls of the function.',
      labels: `event="${event}"`,
    })),
  ],
};

const cells: readonly string[] = [...failures, ...Object.keys(plain), ...asyncEvents];

export function cellOf(counted: FunctionCounter): number {
  return cells.indexOf(counted);
}
