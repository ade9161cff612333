// Span fields in the form that both Zipkin and Jaeger accept.

import type { Attributes, HrTime } from '@opentelemetry/api';

export type Tag = readonly [key: string, value: string | number | boolean];

export function microseconds([seconds, nanoseconds]: HrTime): number {
  return seconds * 1e6 + Math.round(nanoseconds / 1000);
}

/** The gateway only sets strings and numbers. Fractions become text, because our Thrift has no doubles. */
export function tagsOf(attributes: Attributes): Tag[] {
  return Object.entries(attributes).flatMap(([key, value]): Tag[] =>
    typeof value === 'string' || typeof value === 'number'
      ? [[key, Number.isSafeInteger(value) ? value : String(value)]]
      : [],
  );
}
