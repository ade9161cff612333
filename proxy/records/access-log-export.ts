// Sends the access log to an OpenTelemetry collector. A record's attributes are the fields of its JSON line, so both have
// the same names and bounds. A request only queues its line; it is parsed and encoded with its batch.

import { accessLogLimits } from '#proxy/contract/access-log.ts';
import type { Collector } from '#proxy/contract/collector.ts';
import { type ExportParts, ExportQueue } from '#proxy/otlp/export-queue.ts';
import type { RequestRecord } from './record.ts';

export interface LogExport {
  readonly collector: Collector;
  /** Attributes that name this proxy. */
  readonly resource: Readonly<Record<string, string>>;
}

export interface QueuedLine {
  readonly json: string;
  readonly isSampled: boolean;
}

type Parts = LogExport & Pick<ExportParts<QueuedLine>, 'client' | 'counted' | 'troubled'>;

const limits = { maxQueueSize: 16_384, maxExportBatchSize: 256, batchTimeout: 1000, exportTimeout: 30_000 };

export class LogExporter {
  private readonly parts: Parts;
  private readonly queue: ExportQueue<QueuedLine>;
  private queuedBytes = 0;

  constructor(parts: Parts) {
    this.parts = parts;
    this.queue = new ExportQueue({ ...parts, limits, encode: (batch) => this.encode(batch) });
  }

  add(record: RequestRecord, json: string): void {
    if (this.queue.isFull || this.queuedBytes + json.length > accessLogLimits.exporting) {
      this.parts.counted(0, 1);
      return;
    }
    this.queuedBytes += json.length;
    this.queue.add({ json, isSampled: record.isSampled });
  }

  close(): Promise<void> {
    return this.queue.close(2000);
  }

  private async encode(batch: readonly QueuedLine[]): Promise<Uint8Array> {
    for (const { json } of batch) this.queuedBytes -= json.length;
    const { encodeLogs } = await import('./access-log-otlp.ts');
    return encodeLogs(batch, this.parts);
  }
}
