// Encodes JSON lines of the access log as an OTLP request. It is loaded with the first batch, and OpenTelemetry's
// packages with it.

import { isUtf8 } from 'node:buffer';
import { JsonLogsSerializer, ProtobufLogsSerializer } from '@opentelemetry/otlp-transformer';
import { resourceFromAttributes } from '@opentelemetry/resources';
import { escapeControls } from '#proxy/common/primitives/text/control-characters.ts';
import type { LogExport, QueuedLine } from './access-log-export-types.ts';

type LogRecord = Parameters<typeof ProtobufLogsSerializer.serializeRequest>[0][number];

interface Line {
  readonly timestamp: string;
  readonly trace_id?: string;
  readonly span_id?: string;
  readonly 'http.request.method': string;
  readonly 'url.path': string;
  readonly 'http.response.status_code': number;
}

const instrumentationScope = { name: 'easegress.access_log' };
const info = { severityNumber: 9, severityText: 'INFO' };
const error = { severityNumber: 17, severityText: 'ERROR' };

export function encodeLogs(batch: readonly QueuedLine[], target: LogExport): Uint8Array {
  const resource = resourceFromAttributes(target.resource);
  const hrTimeObserved = hrTimeOf(Date.now());
  const records = batch.map(({ json, isSampled }): LogRecord => {
    // The line comes from writeJson.
    const line = JSON.parse(json, json.includes('\\u') ? readable : undefined) as Line;
    const { timestamp, trace_id: traceId, span_id: spanId = '', ...attributes } = line;
    const status = attributes['http.response.status_code'];
    return {
      hrTime: hrTimeOf(Date.parse(timestamp)),
      hrTimeObserved,
      ...(status === 0 || status >= 500 ? error : info),
      ...(traceId === undefined ? {} : { spanContext: { traceId, spanId, traceFlags: isSampled ? 1 : 0 } }),
      body: `${attributes['http.request.method']} ${attributes['url.path']} ${status}`,
      attributes,
      droppedAttributesCount: 0,
      resource,
      instrumentationScope,
    };
  });
  const serializer = target.collector.protocol === 'http/json' ? JsonLogsSerializer : ProtobufLogsSerializer;
  const body = serializer.serializeRequest(records);
  if (body === undefined) throw new Error('the log records could not be encoded');
  return body;
}

/** Decodes header values that are valid UTF-8, and escapes controls, because collectors print them as is. */
function readable(_: string, value: unknown): unknown {
  if (typeof value !== 'string') return value;
  const bytes = Buffer.from(value, 'latin1');
  return escapeControls(isUtf8(bytes) && bytes.toString('latin1') === value ? bytes.toString() : value);
}

/** OTLP has no times before 1970. */
function hrTimeOf(ms: number): [seconds: number, nanoseconds: number] {
  return ms > 0 ? [Math.floor(ms / 1000), (ms % 1000) * 1e6] : [0, 0];
}
