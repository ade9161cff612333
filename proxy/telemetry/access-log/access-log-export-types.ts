// The types that the exporter of the access log shares with its OTLP encoder. The exporter loads the encoder on first
// use.

import type { Collector } from '#proxy/common/contract/units/collector.ts';

export interface LogExport {
  readonly collector: Collector;
  /** Attributes that name this proxy. */
  readonly resource: Readonly<Record<string, string>>;
}

export interface QueuedLine {
  readonly json: string;
  readonly isSampled: boolean;
}
