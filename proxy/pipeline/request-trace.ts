// The distributed trace of a request, as far as pipelines and filters take part in it. proxy/tracing implements it.

import type { HeaderList } from '#proxy/exchange/headers.ts';
import type { TraceStep } from './trace.ts';

export interface RequestTrace {
  /** False if no spans will be made, so that nothing has to be noted for them. */
  readonly mayBeKept: boolean;
  /** Puts the trace into the headers of an attempt at a server. Returns the ID of its span, or '' if it needs none. */
  passOn(headers: HeaderList): string;
  attempted(attempt: Attempt): void;
}

/** What a filter says about the span of an attempt. '' leaves a field to the default. */
export interface AttemptSpan {
  readonly spanId: string;
  readonly spanName: string;
}

export interface Attempt extends AttemptSpan {
  readonly note: {
    /** Name of the unit. */
    readonly upstream: string;
    readonly title: string;
    readonly endpoint: string;
    readonly status: number;
    readonly durationMs: number;
    readonly error: string | null;
  };
  readonly method: string;
  readonly target: string;
  /** On the clock of pipelines. */
  readonly endedAt: number;
  /** The node that made it will be `steps[step]`. */
  readonly steps: readonly TraceStep[];
  readonly step: number;
}
