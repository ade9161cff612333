// Access-log lines as JSON, with OpenTelemetry's names for what it has names for and `easegress.*` for the rest.
// Built by hand from escaped pieces: a third of the cost of JSON.stringify over an object made for it, and ASCII only.

import { quoteJson } from './access-log-escape.ts';
import { formatTime, formatTrace, short, userAgent } from './access-log-fields.ts';
import type { RequestRecord } from './record.ts';

/** One line without its end. `more` are further members, each with a comma before it. */
export function formatJson(record: RequestRecord, more = ''): string {
  const target = short(record.target);
  const query = target.indexOf('?');
  let line =
    `{"timestamp":"${formatTime(record.time)}"` +
    `,"http.request.method":${quoteJson(short(record.method))}` +
    `,"url.scheme":${quoteJson(record.scheme)}` +
    `,"url.path":${quoteJson(query === -1 ? target : target.slice(0, query))}`;
  if (query !== -1) line += `,"url.query":${quoteJson(target.slice(query + 1))}`;
  line +=
    `,"server.address":${quoteJson(short(record.authority))}` +
    `,"server.port":${record.peer.localPort}` +
    `,"client.address":${quoteJson(record.realIp)}` +
    `,"network.peer.address":${quoteJson(record.peer.address)}` +
    `,"network.peer.port":${record.peer.port}` +
    `,"network.protocol.name":"http"` +
    `,"network.protocol.version":${quoteJson(record.version)}` +
    `,"http.response.status_code":${record.status}` +
    `,"http.server.request.duration":${seconds(record.durationMs)}` +
    `,"http.request.size":${record.bytesIn}` +
    `,"http.response.size":${record.bytesOut}`;
  const agent = userAgent(record);
  if (agent !== '') line += `,"user_agent.original":${quoteJson(agent)}`;
  if (record.error !== null) {
    line += `,"error.type":${quoteJson(record.error)},"easegress.layer":${quoteJson(record.errorLayer)}`;
    if (record.errorDetail !== '') line += `,"error.message":${quoteJson(short(record.errorDetail))}`;
  }
  if (record.traceId !== '') line += `,"trace_id":"${record.traceId}"`;
  if (record.spanId !== '') line += `,"span_id":"${record.spanId}"`;
  return `${line}${routeFields(record)}${traceFields(record)}${more}}`;
}

function routeFields(record: RequestRecord): string {
  let line = `,"easegress.listener":${quoteJson(record.listener)}`;
  if (record.requestId !== '') line += `,"easegress.request_id":${quoteJson(record.requestId)}`;
  if (record.owner !== '') line += `,"easegress.owner":${quoteJson(record.owner)}`;
  if (record.rule !== '') line += `,"easegress.rule":${quoteJson(record.rule)},"easegress.path":${record.pathIndex}`;
  if (record.pipelineTitle !== '') line += `,"easegress.pipeline":${quoteJson(record.pipelineTitle)}`;
  return line;
}

function traceFields(record: RequestRecord): string {
  let line = '';
  if (record.traces.length > 0) line += `,"easegress.trace":${textList(record.traces, formatTrace)}`;
  if (record.tags.length > 0) line += `,"easegress.tags":${textList(record.tags, (tag) => tag)}`;
  if (record.upstreams.length === 0) return line;
  line += ',"easegress.upstreams":[';
  for (const [index, call] of record.upstreams.entries()) {
    line +=
      `${index === 0 ? '' : ','}{"upstream":${quoteJson(call.title)},"endpoint":${quoteJson(call.endpoint)}` +
      `,"status":${call.status},"duration":${seconds(call.durationMs)}`;
    line += call.error === null ? '}' : `,"error":${quoteJson(call.error)}}`;
  }
  return `${line}]`;
}

function textList<T>(items: readonly T[], textOf: (item: T) => string): string {
  let list = '[';
  for (let i = 0; i < items.length; i++) list += `${i === 0 ? '' : ','}${quoteJson(textOf(items[i] as T))}`;
  return `${list}]`;
}

/** Seconds with microseconds, by whole numbers: turning a fraction into text costs five times as much. */
function seconds(ms: number): string {
  const micros = Math.round(ms * 1000);
  const rest = micros % 1_000_000;
  return `${(micros - rest) / 1_000_000}.${String(1_000_000 + rest).slice(1)}`;
}
