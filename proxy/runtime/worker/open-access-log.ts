// Connects the access log of a data thread with its destinations, counters and the process log.

import { Outbound } from '#proxy/common/process/outbound.ts';
import type { CollectorClient } from '#proxy/telemetry/otlp/collector-client.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { addToCell, type SeriesHandle, threadCell } from '#proxy/common/process/metrics/series.ts';
import { AccessLog, type AccessLogFormat } from '#proxy/telemetry/access-log/access-log.ts';
import type { LogExport } from '#proxy/telemetry/access-log/access-log-export-types.ts';
import { LogExporter } from '#proxy/telemetry/access-log/access-log-export.ts';
import type { AccessLogTuning } from '#proxy/telemetry/access-log/access-log-settings.ts';
import { LogRotation } from '#proxy/telemetry/access-log/log-rotation.ts';
import { LogWriter } from '#proxy/telemetry/access-log/log-writer.ts';
import type { SharedArena } from '#proxy/runtime/threads/shared-arena.ts';
import { connectPolicyOf } from '#proxy/common/primitives/net/connect-policy.ts';

export interface AccessLogStart {
  /** `stdout`, `off`, or a file. */
  readonly accessLog: string;
  readonly accessLogFormat: AccessLogFormat;
  readonly accessLogTuning?: AccessLogTuning;
}

interface Deps {
  /** The thread's own counters. */
  readonly cells: SeriesHandle;
  readonly arena: SharedArena;
  readonly log: Log;
  /** Number of data threads. Default: 1. */
  readonly threads?: number;
}

export interface OpenAccessLog {
  /** Null if there is no destination. */
  readonly lines: AccessLog | null;
  reopen(): void;
  close(): Promise<void>;
}

export function openAccessLog(start: AccessLogStart, deps: Deps): OpenAccessLog {
  const writer = openWriter(start, deps);
  const { defaults, otlp = null } = start.accessLogTuning ?? {};
  const exporter = otlp === null ? null : openExporter(otlp, deps);
  const options = { format: start.accessLogFormat, defaults, writer, exporter, cells: deps.cells, random: Math.random };
  return {
    lines: writer === null && exporter === null ? null : new AccessLog(options),
    reopen: () => writer?.reopen(),
    async close() {
      await Promise.all([writer?.close(), exporter?.close()]);
    },
  };
}

function openExporter(otlp: LogExport, { cells, log }: Deps): LogExporter {
  // No object chooses this address. If it needed --allow-upstreams, a sidecar collector would open loopback to tenants.
  const outbound = new Outbound(connectPolicyOf({ restrictUpstreams: false, allowUpstreams: [] }));
  const collector = new URL(otlp.collector.url).origin;
  let client: CollectorClient | null = null;
  return new LogExporter({
    ...otlp,
    client: {
      async send(body, signal) {
        // It loads node:http2, which other proxies do not need.
        const { collectorClient } = await import('#proxy/telemetry/otlp/collector-client.ts');
        client ??= collectorClient(otlp.collector, 'logs', outbound);
        return client.send(body, signal);
      },
      close: () => client?.close(),
    },
    counted(sent, dropped) {
      add(cells, threadCell.logRecords, sent);
      add(cells, threadCell.logRecordsDropped, dropped);
    },
    troubled(error) {
      if (error === null) log.info({ collector }, 'access log can be exported again');
      else log.error({ collector, err: error }, 'cannot export the access log; its records may be dropped');
    },
  });
}

function openWriter(
  { accessLog: file, accessLogTuning }: AccessLogStart,
  { cells, arena, log, threads = 1 }: Deps,
): LogWriter | null {
  if (file === 'off') return null;
  const limits = accessLogTuning?.rotation ?? null;
  const rotated = (): void => addToCell(cells, threadCell.logRotations);
  return new LogWriter({
    place: file,
    isShared: threads > 1,
    rotation: limits && new LogRotation({ ...limits, file, lock: arena.counters('access log', 1).words, rotated }),
    counted(written, dropped) {
      add(cells, threadCell.logLines, written);
      add(cells, threadCell.logLinesDropped, dropped);
    },
    troubled(error) {
      if (error === null) log.info({ file }, 'access log can be written again');
      else log.error({ file, err: error }, 'cannot write the access log; dropping its lines');
    },
  });
}

function add({ cells, base }: SeriesHandle, index: number, amount: number): void {
  cells[base + index] = (cells[base + index] as number) + amount;
}
