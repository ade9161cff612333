// Access-log lines as JSON, with OpenTelemetry's names for what it has names for and `easegress.*` for the rest.
// Built by hand from escaped pieces: a third of the cost of JSON.stringify over an object made for it, and ASCII only.
// The cost grows with the number of pieces, so quotes belong to the constant ones, and those of a route are joined once.

import { escapeJson } from './access-log-escape.ts';
import { formatTime, formatTrace, short, threeDigits, userAgent } from './access-log-fields.ts';
import type { RequestRecord } from './record.ts';

/** One line without its end. `more` are further members, each with a comma before it. */
export function formatJson(record: RequestRecord, more = ''): string {
  const { peer, realIp, scheme, version } = record;
  const target = escapeJson(short(record.target));
  const query = target.indexOf('?');
  const client = escapeJson(realIp);
  let line = `{"timestamp":"${formatTime(record.time)}`;
  line +=
    record.method === 'GET'
      ? '","http.request.method":"GET'
      : `","http.request.method":"${escapeJson(short(record.method))}`;
  if (scheme === 'https') line += '","url.scheme":"https","url.path":"';
  else if (scheme === 'http') line += '","url.scheme":"http","url.path":"';
  else line += `","url.scheme":"${escapeJson(short(scheme))}","url.path":"`;
  line += query === -1 ? target : `${target.slice(0, query)}","url.query":"${target.slice(query + 1)}`;
  line += `","server.address":"${escapeJson(short(record.authority))}","server.port":${peer.localPort}`;
  line += `,"client.address":"${client}","network.peer.address":"${peer.address === realIp ? client : escapeJson(peer.address)}`;
  line += `","network.peer.port":${peer.port},"network.protocol.name":"http","network.protocol.version":"`;
  line += version === '1.1' || version === '2' ? version : escapeJson(version);
  line += `","http.response.status_code":${record.status},"http.server.request.duration":${seconds(record.durationMs)}`;
  line += `,"http.request.size":${record.bytesIn},"http.response.size":${record.bytesOut}`;
  const agent = userAgent(record);
  if (agent !== '') line += `,"user_agent.original":"${escapeJson(agent)}"`;
  if (record.error !== null) {
    line += `,"error.type":"${record.error}","easegress.layer":"${record.errorLayer}"`;
    if (record.errorDetail !== '') line += `,"error.message":"${escapeJson(short(record.errorDetail))}"`;
  }
  if (record.traceId !== '') line += `,"trace_id":"${record.traceId}"`;
  if (record.spanId !== '') line += `,"span_id":"${record.spanId}"`;
  const route = routeText(record);
  line += route.start;
  if (record.requestId !== '') line += `,"easegress.request_id":"${escapeJson(record.requestId)}"`;
  return `${line}${route.end}${traceFields(record)}${more}}`;
}

interface RouteText extends Pick<RequestRecord, 'listener' | 'owner' | 'pipelineTitle'> {
  /** The members before the request's ID, and those after it. */
  readonly start: string;
  readonly end: string;
}

/** At this number of texts, about 8 MiB, the cache is cleared and refilled on use. */
const maxRoutes = 16_384;
/** By rule, then by the index of the path. */
const routes = new Map<string, Map<number, RouteText>>();
let routeCount = 0;

function routeText({ listener, owner, rule, pathIndex, pipelineTitle }: RequestRecord): RouteText {
  const known = routes.get(rule)?.get(pathIndex);
  if (known?.listener === listener && known.owner === owner && known.pipelineTitle === pipelineTitle) return known;
  if (known === undefined && ++routeCount > maxRoutes) {
    routes.clear();
    routeCount = 1;
  }
  // Unlike `+`, join() makes one flat string.
  const start = [',"easegress.listener":"', escapeJson(listener), '"'].join('');
  const end = [
    owner === '' ? '' : `,"easegress.owner":"${escapeJson(owner)}"`,
    rule === '' ? '' : `,"easegress.rule":"${escapeJson(rule)}","easegress.path":${pathIndex}`,
    pipelineTitle === '' ? '' : `,"easegress.pipeline":"${escapeJson(pipelineTitle)}"`,
  ].join('');
  const text = { listener, owner, pipelineTitle, start, end };
  routes.set(rule, (routes.get(rule) ?? new Map<number, RouteText>()).set(pathIndex, text));
  return text;
}

function traceFields({ traces, tags, upstreams }: RequestRecord): string {
  let line = '';
  let before = ',"easegress.trace":["';
  for (const trace of traces) {
    line += before + formatTrace(trace, escapeJson);
    before = '","';
  }
  if (traces.length > 0) line += '"]';
  if (tags.length > 0) line += `,"easegress.tags":["${tags.map(escapeJson).join('","')}"]`;
  before = ',"easegress.upstreams":[{"upstream":"';
  for (const call of upstreams) {
    line += `${before}${escapeJson(call.title)}","endpoint":"${escapeJson(call.endpoint)}`;
    line += `","status":${call.status},"duration":${seconds(call.durationMs)}`;
    if (call.error !== null) line += `,"error":"${call.error}"`;
    before = '},{"upstream":"';
  }
  return upstreams.length === 0 ? line : `${line}}]`;
}

/** Seconds with microseconds, by whole numbers: turning a fraction into text costs five times as much. */
function seconds(ms: number): string {
  const micros = Math.round(ms * 1000);
  const millis = Math.floor(micros / 1000);
  const whole = Math.floor(millis / 1000);
  return (whole === 0 ? '0.' : `${whole}.`) + threeDigits(millis - whole * 1000) + threeDigits(micros - millis * 1000);
}
