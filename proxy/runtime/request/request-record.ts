// Builds the record of a finished request, which feeds the access log, metrics and traces.

import { diagnose } from './diagnose.ts';
import { type ProxyError, type ProxyErrorCode, proxyErrors, type Detail } from '#proxy/protocols/exchange/error.ts';
import type { Exchange, Outcome } from '#proxy/protocols/exchange/exchange.ts';
import type { UpstreamNote } from '#proxy/pipeline/filter.ts';
import type { PipelineTrace } from '#proxy/pipeline/trace.ts';
import type { Refusal } from './own-response.ts';
import type { RecordedPath, RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { withRemedy } from './remedies.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { Context } from '#proxy/pipeline/context.ts';
import { consumerNameSlot, isLoggedSlot, operationIdSlot, operationsSlot } from '#proxy/pipeline/record-slots.ts';
import type { ListenerRuntime } from './listener-runtime.ts';
import type { GrpcStatus } from './grpc-status.ts';

/** The fields of a RequestRun that go into its record. They are explained there. */
interface FinishedRequest {
  readonly realIp: string;
  readonly requestId: string;
  readonly listener: ListenerRuntime;
  readonly exchange: Exchange;
  readonly method: string;
  readonly target: string;
  readonly authority: string;
  readonly owner: string;
  readonly rule: string;
  readonly path: RecordedPath | null;
  readonly accessLogFormat: string;
  readonly ownerLog: RequestRecord['ownerLog'];
  readonly pathLog: RequestRecord['pathLog'];
  readonly pipeline: string;
  readonly pipelineTitle: string;
  readonly ctx: Context | null;
  readonly responseHeaders: HeaderList | null;
  readonly refusal: ProxyErrorCode | null;
  readonly refusalDetail: Detail;
  readonly ended: ProxyError | null;
  readonly grpcStatus: GrpcStatus | null;
  readonly translated: boolean;
  readonly counted: RequestRecord['counted'];
}

const noTraces: readonly PipelineTrace[] = [];
const noTags: readonly string[] = [];
const noNotes: readonly UpstreamNote[] = [];

export function recordOf(run: FinishedRequest, outcome: Outcome): RequestRecord {
  const { ctx, exchange, listener } = run;
  const endedAt = listener.now();
  const durationMs = endedAt - exchange.startedAt;
  const status = outcome.status === 0 && outcome.error?.code === 'ClientAbort' ? 499 : outcome.status;
  const record: RequestRecord = {
    listener: listener.name,
    owner: run.owner,
    rule: run.rule,
    pathIndex: run.path?.index ?? -1,
    path: run.path,
    pipeline: run.pipeline,
    pipelineTitle: run.pipelineTitle,
    accessLogFormat: run.accessLogFormat,
    ownerLog: run.ownerLog,
    pathLog: run.pathLog,
    method: run.method,
    target: ctx?.loggedTarget ?? run.target,
    rewrittenPath: ctx?.shared.rewrittenPath,
    authority: run.authority,
    scheme: exchange.head.scheme,
    version: exchange.version,
    peer: exchange.peer,
    realIp: run.realIp,
    requestId: run.requestId,
    traceId: '',
    spanId: '',
    isSampled: false,
    requestHeaders: exchange.head.headers,
    responseHeaders: run.responseHeaders,
    status,
    grpcStatus: run.grpcStatus?.code,
    error: null,
    errorLayer: '',
    errorDetail: '',
    diagnosis: ctx?.shared.diagnosis,
    endedAt,
    time: listener.wallClock() - durationMs,
    durationMs,
    bytesIn: outcome.bytesIn,
    bytesOut: outcome.bytesOut,
    traces: ctx?.traces ?? noTraces,
    tags: ctx?.shared.tags ?? noTags,
    consumer: ctx?.get(consumerNameSlot),
    user: ctx?.shared.login?.loggedUser,
    operationId: ctx?.get(operationIdSlot),
    operations: ctx?.get(operationsSlot) ?? null,
    counted: run.counted,
    isLogged: ctx?.get(isLoggedSlot) ?? true,
    upstreams: ctx?.upstreamNotes ?? noNotes,
  };
  const refusal = run.refusal === null ? null : { code: run.refusal, detail: run.refusalDetail };
  const failure = ctx?.failure ?? null;
  // The cause of an abort takes precedence over the gateway's refusal: a client disconnect is never a server's fault.
  setError(
    record,
    run.ended ?? outcome.error ?? refusal ?? (run.translated || failure?.status === status ? failure : null),
  );
  if (status >= 300 && ctx !== null) record.diagnosis = diagnose(record, ctx, run) ?? record.diagnosis;
  if (record.diagnosis) record.tags = [...record.tags, `${record.diagnosis.code}: ${record.diagnosis.detail}`];
  return record;
}

function setError(record: RequestRecord, cause: Refusal | null): void {
  if (cause === null) return;
  const { code, detail = '' } = cause;
  record.error = code;
  record.errorLayer = proxyErrors[code].layer;
  record.errorDetail = withRemedy(detail, record);
  if (code === 'PayloadTooLarge' || code === 'UpstreamTooLarge') record.tags = [...record.tags, 'bodyLimit'];
}
