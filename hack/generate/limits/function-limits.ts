// The rows of the limits page for functions.

import { maxBundleBytes, maxUnpackedBytes } from '#proxy/common/contract/bundled-code.ts';
import { usualMaxWorkers, maxConnections } from '#proxy/common/contract/units/function-unit.ts';
import { maxAsyncBytes } from '#proxy/filters/function/async/async-queue.ts';
import { maxAsyncBodyBytes } from '#proxy/filters/function/async/async-run.ts';
import { runnerSettingsSchema } from '#proxy/features/functions/settings.ts';
import { defaultMaxReplicas } from '#operator/features/functions/controller/manifests.ts';
import { functionSpecSchema } from '#operator/features/functions/resources/spec.ts';
import { maxCodeLength } from '#operator/features/functions/resources/template.ts';
import { count } from '../amounts.ts';

export function functionRows(size: (bytes: number) => string): (readonly [string, string, string, string])[] {
  const { timeout, coldStart, async } = functionSpecSchema.parse({ runtime: 'inline' });
  const { functionMemory } = runnerSettingsSchema.parse({});
  return [
    ['duration of a call of a function', timeout, '`timeout`, up to 15m', '504'],
    ['pause in the response of a function', 'within `timeout`', '`streamIdleTimeout`, up to 24h', 'it is aborted'],
    [
      'workers of a runner',
      'as many as fit: about 60 in 1 GiB',
      '`--memory`, `--max-workers`',
      'cold starts; `easegress_runner_worker_capacity`',
    ],
    [
      'requests that wait for an instance, per proxy; their wait',
      `${count(coldStart.queue)}; ${coldStart.timeout}`,
      '`coldStart`',
      '503; 504',
    ],
    [
      'instances of a revision: Pods; workers in a runner',
      `${count(defaultMaxReplicas)}; ${usualMaxWorkers}`,
      '`scale.max`',
      'the instances share the load, up to their `concurrency`',
    ],
    [
      'a bundled function or filter, compressed; unpacked',
      `${size(maxBundleBytes)}; ${size(maxUnpackedBytes)}`,
      'none',
      'an error; the previous code keeps serving',
    ],
    ['characters of inline code', count(maxCodeLength), 'none', '`InvalidField`: the route answers 503'],
    ['memory of a worker', `${functionMemory} MiB`, '`resources.limits.memory`', '500, and the worker is replaced'],
    [
      'open connections of a worker, by `net` and `tls`',
      String(maxConnections),
      'none',
      'the socket fails with `EMFILE`; `easegress_runner_connects_total{outcome="tooMany"}`',
    ],
    ['unfinished asynchronous calls, per proxy', count(async.queue), '`async.queue`', '503'],
    [
      'asynchronous calls: one body; memory per data thread',
      `${size(maxAsyncBodyBytes)}; ${size(maxAsyncBytes)}, at most a quarter of the memory for clients, and half of that per function`,
      '`--memory-budget`',
      '413; 503; `easegress_function_async_events_total{event="refused"}`',
    ],
  ];
}
