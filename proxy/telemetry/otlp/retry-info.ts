// Reads the retry delay that a gRPC collector requests (https://opentelemetry.io/docs/specs/otlp/#otlpgrpc-throttling).
//
//   Status    { repeated Any details = 3 }     Any      { string type_url = 1; bytes value = 2 }
//   RetryInfo { Duration retry_delay = 1 }     Duration { int64 seconds = 1; int32 nanos = 2 }

import { bytesFields, lastField, numberField } from '#proxy/common/primitives/protobuf.ts';

/** Takes the value of `grpc-status-details-bin`. Returns milliseconds, or null if it has no readable RetryInfo. */
export function retryDelayIn(details: string): number | null {
  try {
    const info = bytesFields(Buffer.from(details, 'base64'), 3).find((any) =>
      lastField(any, 1).toString().endsWith('/google.rpc.RetryInfo'),
    );
    if (info === undefined) return null;
    const delay = lastField(lastField(info, 2), 1);
    const [seconds, nanos] = [numberField(delay, 1), numberField(delay, 2)];
    const isNegative = Math.max(seconds, nanos) >= 2 ** 63;
    return isNegative ? 0 : seconds * 1000 + Math.ceil(nanos / 1e6);
  } catch {
    return null;
  }
}
