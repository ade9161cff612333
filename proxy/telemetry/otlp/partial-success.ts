// Reads how many items a collector has rejected although it responded with success
// (https://opentelemetry.io/docs/specs/otlp/#partial-success). It is loaded on demand, with OpenTelemetry's packages.

import { gunzipSync } from 'node:zlib';
import {
  JsonLogsSerializer,
  JsonMetricsSerializer,
  JsonTraceSerializer,
  ProtobufLogsSerializer,
  ProtobufMetricsSerializer,
  ProtobufTraceSerializer,
} from '@opentelemetry/otlp-transformer';
import type { Collector } from '#proxy/common/contract/units/collector.ts';

const readers = {
  traces: (message: Buffer, isJson: boolean) =>
    (isJson ? JsonTraceSerializer : ProtobufTraceSerializer).deserializeResponse(message).partialSuccess?.rejectedSpans,
  logs: (message: Buffer, isJson: boolean) =>
    (isJson ? JsonLogsSerializer : ProtobufLogsSerializer).deserializeResponse(message).partialSuccess
      ?.rejectedLogRecords,
  metrics: (message: Buffer, isJson: boolean) =>
    (isJson ? JsonMetricsSerializer : ProtobufMetricsSerializer).deserializeResponse(message).partialSuccess
      ?.rejectedDataPoints,
};

/** An unreadable response counts as no rejections, because its status shows that the batch was accepted. */
export function rejectedIn(body: Buffer, protocol: Collector['protocol'], signal: keyof typeof readers): number {
  const isJson = protocol === 'http/json';
  try {
    const message = protocol === 'grpc' ? unframed(body) : body;
    const rejected: unknown = readers[signal](message, isJson);
    // JSON encodes 64-bit numbers as strings.
    return Math.max(0, Math.floor(Number(rejected)) || 0);
  } catch {
    return 0;
  }
}

function unframed(body: Buffer): Buffer {
  const message = body.subarray(5);
  return body[0] === 1 ? gunzipSync(message, { maxOutputLength: 65_536 }) : message;
}
