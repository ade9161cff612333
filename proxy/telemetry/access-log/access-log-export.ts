// Sends the access log to an OpenTelemetry collector. A record's attributes are the fields of its JSON line, so both have
// the same names and bounds. A request only queues its line; it is parsed and encoded with its batch.

import { accessLogLimits } from '#proxy/common/contract/units/access-log.ts';
import { type ExportParts, ExportQueue } from '#proxy/telemetry/otlp/export-queue.ts';
import { QueueShares } from '#proxy/common/process/queue-shares.ts';
import type { TextBytes } from '#proxy/common/process/metrics/text-bytes.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import type { LogExport, QueuedLine } from './access-log-export-types.ts';

type Parts = LogExport & Pick<ExportParts<QueuedLine>, 'client' | 'counted' | 'troubled'>;

const limits = { maxQueueSize: 16_384, maxExportBatchSize: 256, batchTimeout: 1000, exportTimeout: 30_000 };

export class LogExporter {
  private readonly parts: Parts;
  private readonly queue: ExportQueue<QueuedLine>;
  private readonly shares = new QueueShares(accessLogLimits.exporting);
  private queuedBytes = 0;

  constructor(parts: Parts) {
    this.parts = parts;
    this.queue = new ExportQueue({
      ...parts,
      limits,
      taken: (batch) => this.taken(batch),
      encode: (batch) => this.encode(batch),
    });
  }

  add(record: RequestRecord, json: TextBytes): void {
    if (this.queue.isFull || !this.shares.take(record.owner, json.length, this.queuedBytes)) {
      this.parts.counted(0, 1);
      return;
    }
    this.queuedBytes += json.length;
    this.queue.add({ json: json.toString(), isSampled: record.isSampled });
  }

  close(): Promise<void> {
    return this.queue.close(2000);
  }

  private taken(batch: readonly QueuedLine[]): void {
    for (const { json } of batch) this.queuedBytes -= json.length;
    this.shares.renew();
  }

  private async encode(batch: readonly QueuedLine[]): Promise<Uint8Array> {
    const { encodeLogs } = await import('./access-log-otlp.ts');
    return encodeLogs(batch, this.parts);
  }
}
