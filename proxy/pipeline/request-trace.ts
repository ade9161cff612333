// The distributed trace of a request, as far as pipelines and filters take part in it. proxy/telemetry/tracing implements it.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { TraceStep } from './trace.ts';

export interface RequestTrace {
  readonly traceId: string;
  /** False if no spans will be created, so nothing needs to be recorded for them. */
  readonly mayBeKept: boolean;
  /** Adds the trace context to an upstream attempt. Returns its span ID, or '' if it needs no span. */
  passOn(headers: HeaderList): string;
  attempted(attempt: Attempt): void;
}

/** A filter's settings for the span of an attempt. '' selects a field's default. */
export interface AttemptSpan {
  readonly spanId: string;
  readonly spanName: string;
}

export interface Attempt extends AttemptSpan {
  readonly note: {
    /** Name of the unit. */
    readonly upstream: string;
    readonly title: string;
    /** Name of the pool's endpoints unit, if it has one. */
    readonly endpoints?: string | null | undefined;
    readonly endpoint: string;
    readonly status: number;
    readonly durationMs: number;
    readonly error: string | null;
  };
  readonly method: string;
  readonly target: string;
  /** On the pipeline clock. */
  readonly endedAt: number;
  /** The node that made the attempt will be `steps[step]`. */
  readonly steps: readonly TraceStep[];
  readonly step: number;
  /** The attempts of one call share this object, which tells apart the many calls of a loop's node. */
  readonly call?: object;
}

/** Work that a filter describes itself, such as the call of a language model. It gets a span, and fields in the access log. */
export interface Operation {
  readonly name: string;
  /** Measured from the arrival of the request head. */
  readonly durationMs: number;
  /** `` for success. */
  readonly error: string;
  /** A server failed after the client got a good status. Sampling treats the request as a 502. */
  readonly hasFailedLate: boolean;
  /** Only called if the request is logged or traced. The names are constants that need no escaping. */
  attributes(): Record<string, string | number>;
}
