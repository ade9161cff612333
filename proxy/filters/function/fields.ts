// Fields that control how a function is called. They are set in a FunctionSpec, and compile copies them into the
// filter.

import { z } from 'zod';
import { durationField, parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { flag, integer, list } from '#proxy/common/primitives/schema/fields.ts';
import { serverUrl } from '#proxy/toolkit/fields/url-text.ts';

function limitedDuration(description: string, maxDuration: string) {
  const maxMs = parseDuration(maxDuration) ?? 0;
  return durationField(description).refine(
    (text) => {
      const ms = parseDuration(text);
      // The field itself reports invalid durations.
      return ms === null || ms < 0 || (ms > 0 && ms <= maxMs);
    },
    { error: `a duration above 0 and up to ${maxDuration}` },
  );
}

export const coldStartSchema = z
  .strictObject({
    queue: integer('Requests that may wait for an instance, per proxy. Further ones get 503.', 0, 100_000).default(
      1000,
    ),
    timeout: limitedDuration('How long a request waits for an instance before it gets 504.', '15m').default('30s'),
  })
  .meta({ description: 'Requests wait while no instance is ready, or all are at their `concurrency`.' });

export const functionRetrySchema = z
  .strictObject({
    maxAttempts: integer('Attempts of a call, including the first.', 1, 10).default(1),
    waitDuration: durationField('Pause before the second attempt. It doubles for each further one.').default('100ms'),
    // Not `on`, which kubectl reads as `true` (YAML 1.1).
    failures: list(
      z
        .union([z.literal('connect'), z.int().min(400).max(599)])
        .meta({ description: '`connect` or a status code.', 'x-kubernetes-int-or-string': true }),
      32,
      'Status codes that are retried, and `connect` for connections that break before the response.',
    ).default(['connect', 502, 503, 504]),
  })
  .meta({ description: 'Repeats failed calls of any method, unless the request body is longer than 64 KiB.' });

function destination(description: string) {
  // Webhook URLs often contain a token.
  const url = serverUrl('URL that gets a POST with the result.').meta({ secret: true });
  return z.strictObject({ url }).meta({ description });
}

export const asyncSchema = z
  .strictObject({
    enabled: flag(
      'Answers requests with `Prefer: respond-async` or `X-Callback-Url` with 202, and runs them later.',
    ).default(false),
    maxAge: limitedDuration('A call that has not succeeded after this time is not started again.', '24h').default('1h'),
    maxAttempts: integer('Attempts of a call, including the first.', 1, 100).default(3),
    waitDuration: limitedDuration(
      'Pause before the second attempt. It doubles for each further one, up to 5m.',
      '5m',
    ).default('1s'),
    queue: integer('Unfinished calls per proxy. Further ones get 503.', 1, 100_000).default(1000),
    parallel: integer('Calls that run at the same time, per proxy.', 1, 1000).default(20),
    callbackUrls: list(
      serverUrl('Scheme, host, port and the beginning of the path.'),
      64,
      'Where `X-Callback-Url` may point. Requests with other callbacks get 400.',
    ).default([]),
    onSuccess: destination('Gets the result of every call that has succeeded.').optional(),
    onFailure: destination('Gets the last result of every call that has failed for good.').optional(),
  })
  .meta({ description: 'Asynchronous calls. They are kept in the memory of the proxy that accepted them.' });
