// What the exporter of the access log shares with its OTLP encoder, which the exporter loads on first use.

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
