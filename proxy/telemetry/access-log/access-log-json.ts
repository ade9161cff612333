// Writes access log lines as ASCII JSON, with OpenTelemetry's field names where they exist and `easegress.*` for the
// rest. The cost grows with the number of pieces, so quotes are part of the fixed pieces, and a route's pieces are
// joined once.

import { fixed, type FixedText } from '#proxy/common/process/metrics/text-bytes.ts';
import { maskCredentialParameters } from '#proxy/common/primitives/text/credential-parameters.ts';
import { type ExtraFields, writeRouteFields } from './access-log-extra-fields.ts';
import {
  type AttributeStyle,
  userAgent,
  writeAttributes,
  writeDuration,
  writeTime,
  writeTrace,
} from './access-log-fields.ts';
import { escaped, type LogLine, maxValueLength } from './access-log-line.ts';
import { loggedCalls, type RequestRecord } from '#proxy/telemetry/metrics/record.ts';

const before = {
  timestamp: fixed('{"timestamp":"'),
  method: fixed('","http.request.method":"'),
  scheme: fixed('","url.scheme":"'),
  path: fixed('","url.path":"'),
  pathOfGet: fixed('","http.request.method":"GET","url.scheme":"http","url.path":"'),
  pathOfSecureGet: fixed('","http.request.method":"GET","url.scheme":"https","url.path":"'),
  query: fixed('","url.query":"'),
  serverAddress: fixed('","server.address":"'),
  serverPort: fixed('","server.port":'),
  clientAddress: fixed(',"client.address":"'),
  peerAddress: fixed('","network.peer.address":"'),
  peerPort: fixed('","network.peer.port":'),
  version: fixed(',"network.protocol.name":"http","network.protocol.version":"'),
  status: fixed('","http.response.status_code":'),
  duration: fixed(',"http.server.request.duration":'),
  bytesIn: fixed(',"http.request.size":'),
  bytesOut: fixed(',"http.response.size":'),
  grpcStatus: fixed(',"easegress.grpc_status":'),
  userAgent: fixed(',"user_agent.original":"'),
  error: fixed(',"error.type":"'),
  layer: fixed('","easegress.layer":"'),
  message: fixed('","error.message":"'),
  traceId: fixed(',"trace_id":"'),
  spanId: fixed(',"span_id":"'),
  requestId: fixed(',"easegress.request_id":"'),
  firstTrace: fixed(',"easegress.trace":["'),
  rewrittenPath: fixed(',"easegress.rewritten_path":"'),
  consumer: fixed(',"easegress.consumer":"'),
  user: fixed(',"user.id":"'),
  operationId: fixed(',"easegress.operation_id":"'),
  firstTag: fixed(',"easegress.tags":["'),
  nextText: fixed('","'),
  firstCall: fixed(',"easegress.upstreams":[{"upstream":"'),
  nextCall: fixed('},{"upstream":"'),
  callEndpoint: fixed('","endpoint":"'),
  callStatus: fixed('","status":'),
  callDuration: fixed(',"duration":'),
  callError: fixed(',"error":"'),
  sampleRate: fixed(',"easegress.sample_rate":'),
};
const after = { text: fixed('"'), texts: fixed('"]'), calls: fixed('}]'), line: fixed('}') };

/** Writes one line, without the line break. `fields` are the proxy's extra fields. */
export function writeJson(line: LogLine, record: RequestRecord, sampleRate: number, fields: ExtraFields | null): void {
  line.begin('json');
  writeRequest(line, record);
  writeOutcome(line, record);
  writeOptional(line, before.traceId, record.traceId);
  writeOptional(line, before.spanId, record.spanId);
  writeRoute(line, record);
  writeOptional(line, before.rewrittenPath, maskCredentialParameters(record.rewrittenPath ?? ''));
  writeOptional(line, before.consumer, record.consumer ?? '');
  writeOptional(line, before.user, record.user ?? '');
  writeOptional(line, before.operationId, record.operationId ?? '');
  writeFlow(line, record);
  writeCalls(line, record);
  if (record.operations) writeOperations(line, record.operations);
  if (sampleRate < 1) {
    line.fixed(before.sampleRate);
    line.number(sampleRate);
  }
  fields?.(line, record);
  writeRouteFields(line, record);
  line.fixed(after.line);
}

function writeRequest(line: LogLine, record: RequestRecord): void {
  const { peer } = record;
  line.fixed(before.timestamp);
  writeTime(line, record.time);
  writeMethodAndScheme(line, record);
  writeTarget(line, record.target);
  line.fixed(before.serverAddress);
  line.short(record.authority);
  line.fixed(before.serverPort);
  line.number(peer.localPort);
  line.fixed(before.clientAddress);
  line.value(record.realIp);
  line.fixed(before.peerAddress);
  line.value(peer.address);
  line.fixed(before.peerPort);
  line.number(peer.port);
  line.fixed(before.version);
  line.name(record.version);
}

function writeMethodAndScheme(line: LogLine, { method, scheme }: RequestRecord): void {
  if (method === 'GET' && scheme === 'https') return line.fixed(before.pathOfSecureGet);
  if (method === 'GET' && scheme === 'http') return line.fixed(before.pathOfGet);
  line.fixed(before.method);
  line.short(method);
  line.fixed(before.scheme);
  line.short(scheme);
  line.fixed(before.path);
}

/** The length limit applies to path and query together. */
function writeTarget(line: LogLine, sent: string): void {
  const target = maskCredentialParameters(sent);
  const query = target.indexOf('?');
  if (query === -1 || query >= maxValueLength) return line.short(target);
  line.value(target.slice(0, query));
  line.fixed(before.query);
  line.short(target.slice(query + 1), maxValueLength - query - 1);
}

function writeOutcome(line: LogLine, record: RequestRecord): void {
  line.fixed(before.status);
  line.number(record.status);
  line.fixed(before.duration);
  writeDuration(line, record.durationMs, 6);
  line.fixed(before.bytesIn);
  line.number(record.bytesIn);
  line.fixed(before.bytesOut);
  line.number(record.bytesOut);
  if (record.grpcStatus !== undefined) {
    line.fixed(before.grpcStatus);
    line.number(record.grpcStatus);
  }
  writeOptional(line, before.userAgent, userAgent(record));
  if (record.error === null) return;
  line.fixed(before.error);
  line.value(record.error);
  line.fixed(before.layer);
  line.value(record.errorLayer);
  if (record.errorDetail !== '') line.fixed(before.message);
  line.short(maskCredentialParameters(record.errorDetail));
  line.fixed(after.text);
}

function writeOptional(line: LogLine, name: FixedText, text: string): void {
  if (text === '') return;
  line.fixed(name);
  line.short(text);
  line.fixed(after.text);
}

function writeRoute(line: LogLine, record: RequestRecord): void {
  const { start, end } = routeText(record);
  line.fixed(start);
  writeOptional(line, before.requestId, record.requestId);
  line.fixed(end);
}

function writeFlow(line: LogLine, { traces, tags }: RequestRecord): void {
  let next = before.firstTrace;
  for (const trace of traces) {
    line.fixed(next);
    writeTrace(line, trace);
    next = before.nextText;
  }
  if (traces.length > 0) line.fixed(after.texts);
  next = before.firstTag;
  for (const tag of tags) {
    line.fixed(next);
    line.value(tag);
    next = before.nextText;
  }
  if (tags.length > 0) line.fixed(after.texts);
}

function writeCalls(line: LogLine, record: RequestRecord): void {
  const upstreams = loggedCalls(record);
  let next = before.firstCall;
  for (const call of upstreams) {
    line.fixed(next);
    line.name(call.title);
    line.fixed(before.callEndpoint);
    line.name(call.endpoint);
    line.fixed(before.callStatus);
    line.number(call.status);
    line.fixed(before.callDuration);
    writeDuration(line, call.durationMs, 6);
    writeOptional(line, before.callError, call.error ?? '');
    next = before.nextCall;
  }
  if (upstreams.length > 0) line.fixed(after.calls);
}

const asJson: AttributeStyle = {
  names: new Map(),
  before: (name) => `"${name}":`,
  between: fixed(','),
  quote: after.text,
};

/** The attributes of the first operation become fields of the line. Further operations, which are rare, go into a list. */
function writeOperations(line: LogLine, operations: NonNullable<RequestRecord['operations']>): void {
  for (const [index, operation] of operations.entries()) {
    line.utf8(index === 0 ? ',' : index === 1 ? ',"easegress.more_operations":[{' : '},{');
    writeAttributes(line, operation, asJson);
  }
  if (operations.length > 1) line.fixed(after.calls);
}

interface RouteText extends Pick<RequestRecord, 'listener' | 'owner' | 'rule' | 'pathIndex' | 'pipelineTitle'> {
  /** The members before and after the request ID. */
  readonly start: FixedText;
  readonly end: FixedText;
}

/** By the router's path, so that a text is freed with its route. Records without a path share one entry. */
const routeTexts = new WeakMap<object, RouteText>();
const noPath = {};

function routeText(record: RequestRecord): RouteText {
  const { listener, owner, rule, pathIndex, pipelineTitle } = record;
  const key = record.path ?? noPath;
  const known = routeTexts.get(key);
  const isSameRule = known?.rule === rule && known.pathIndex === pathIndex;
  if (isSameRule && known.listener === listener && known.owner === owner && known.pipelineTitle === pipelineTitle)
    return known;
  const start = fixed(`,"easegress.listener":"${escaped(listener, 'json')}"`);
  const path = rule === '' ? '' : `,"easegress.path":${pathIndex}`;
  const end = fixed(member('owner', owner) + member('rule', rule) + path + member('pipeline', pipelineTitle));
  const text = { listener, owner, rule, pathIndex, pipelineTitle, start, end };
  routeTexts.set(key, text);
  return text;
}

function member(name: string, text: string): string {
  return text === '' ? '' : `,"easegress.${name}":"${escaped(text, 'json')}"`;
}
