// Sends encoded batches to a collector, by HTTP or as unary gRPC calls (https://opentelemetry.io/docs/specs/otlp/).
// OpenTelemetry's exporters have transports of their own, but those would bypass the connect policy, and that of gRPC
// adds 474 KB. Queueing and retries are in export-queue.ts.

import type { IncomingMessage } from 'node:http';
import type { IncomingHttpHeaders } from 'node:http2';
import type { Readable } from 'node:stream';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { Collector } from '#proxy/common/contract/units/collector.ts';
import { bytesFields, lastField, numberField } from '#proxy/common/primitives/protobuf.ts';
import { retryAfterMs } from '#proxy/common/primitives/retry-after.ts';
import { connectHttp2, type Http2Client } from '#proxy/common/process/http2-client.ts';
import { type Outbound, responseTo } from '#proxy/common/process/outbound.ts';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';
import { addRemedy } from '#proxy/common/primitives/net/outbound-errors.ts';
import { trustSystemCas } from '#proxy/common/process/egress/system-cas.ts';
import { isAtFormerAddress } from '#proxy/common/process/dns/moved-names.ts';
import { serverOfUrl } from '#proxy/common/primitives/net/proxy-variables.ts';
import { ExportError } from './export-error.ts';

export interface CollectorClient {
  /**
   * Resolves to the number of rejected items. Any error other than an ExportError is a connection error. The caller sends
   * one batch at a time.
   */
  send(body: Uint8Array, signal: AbortSignal): Promise<number>;
  close(): void;
}

const paths = {
  traces: { http: '/v1/traces', grpc: '/opentelemetry.proto.collector.trace.v1.TraceService/Export' },
  logs: { http: '/v1/logs', grpc: '/opentelemetry.proto.collector.logs.v1.LogsService/Export' },
  metrics: { http: '/v1/metrics', grpc: '/opentelemetry.proto.collector.metrics.v1.MetricsService/Export' },
} as const;

type Signal = keyof typeof paths;

type RejectedIn = (body: Buffer) => Promise<number>;

interface Posting {
  /** For a URL without a path. */
  readonly usualPath: string;
  readonly type: string;
  readonly rejectedIn?: RejectedIn;
}

/** Connects when the first batch is sent. Idle connections do not keep the process alive. */
export function collectorClient(collector: Collector, signal: Signal, outbound: Outbound): CollectorClient {
  const allowed = outboundFor(collector, outbound);
  const { protocol } = collector;
  const rejectedIn: RejectedIn = async (body) =>
    body.length === 0 || protocol === 'zipkin'
      ? 0
      : (await import('./partial-success.ts')).rejectedIn(body, protocol, signal);
  if (protocol === 'grpc') return grpcClient(collector, { path: paths[signal].grpc, rejectedIn }, allowed);
  const usualPath = protocol === 'zipkin' ? '/api/v2/spans' : paths[signal].http;
  const type = protocol === 'http/protobuf' ? 'application/x-protobuf' : 'application/json';
  return postingClient(collector, { usualPath, type, rejectedIn }, allowed);
}

/** Applies the rules for tenants to a collector that a tenant has chosen. */
export function outboundFor({ url, outside, isService }: Omit<Collector, 'protocol'>, outbound: Outbound): Outbound {
  if (outside === true) return outbound.within([]);
  return isService === true ? outbound.within([unbracketed(new URL(url).hostname)]) : outbound;
}

const compress = promisify(gzip);
const retryableStatuses: ReadonlySet<number> = new Set([429, 502, 503, 504]);
/** CANCELLED, DEADLINE_EXCEEDED, ABORTED, OUT_OF_RANGE, UNAVAILABLE, DATA_LOSS. */
const retryableCodes: ReadonlySet<number> = new Set([1, 4, 10, 11, 14, 15]);
/** Only retryable if the collector specifies a delay. */
const resourceExhausted = 8;

export function postingClient(
  collector: Omit<Collector, 'protocol'>,
  { usualPath, type, rejectedIn }: Posting,
  outbound: Outbound,
): CollectorClient {
  const url = new URL(collector.url);
  if (url.pathname === '/') url.pathname = usualPath;
  const client = outbound.withConnections({ keepAlive: true, timeout: 30_000, ca: collector.ca });
  const headers = {
    'user-agent': 'easegress',
    ...collector.headers,
    'content-type': type,
    ...(collector.gzip ? { 'content-encoding': 'gzip' } : {}),
  };
  return {
    async send(body, signal) {
      const bytes = collector.gzip ? await compress(body) : body;
      const request = client.open(url, { method: 'POST', headers, signal });
      const response = await responseTo(request, bytes).catch((error: Error) => Promise.reject(explained(error)));
      // The body is not logged, because a tenant could otherwise read the response of any server.
      const chunks = firstChunks(response);
      await new Promise((resolve) => response.on('error', resolve).on('close', resolve));
      checkStatus(response.statusCode ?? 0, response.headers['retry-after']);
      if (isWebPage(response)) {
        throw new ExportError('the server responded with a web page; check the port and path of the collector', null);
      }
      return rejectedIn?.(Buffer.concat(chunks)) ?? 0;
    },
    close: () => client.close(),
  };
}

const maxResponseBytes = 65_536;

/** Reads a stream to its end. The list is filled meanwhile. */
function firstChunks(stream: Readable): Buffer[] {
  const chunks: Buffer[] = [];
  let length = 0;
  stream.on('data', (chunk: Buffer) => {
    length += chunk.length;
    if (length <= maxResponseBytes) chunks.push(chunk);
  });
  return chunks;
}

/** The web interfaces of tracing systems, and login pages, respond to any path with 200. */
function isWebPage({ statusCode, headers }: IncomingMessage): boolean {
  return statusCode === 200 && /^text\/html/i.test(headers['content-type'] ?? '') && headers['content-length'] !== '0';
}

const noGrpc = 'the server does not speak gRPC; check the protocol and port';

/** Node's own messages for a wrong port or scheme name only the parser that has failed. */
function explained(error: NodeJS.ErrnoException): Error {
  // A name with several addresses, such as localhost, fails with an error that has no message.
  if (error instanceof AggregateError && error.message === '' && error.errors[0] instanceof Error)
    return error.errors[0];
  const { code = '', message } = error;
  if (code.startsWith('HPE_')) {
    return new ExportError('the server does not speak HTTP/1.1; port 4317 usually needs the protocol grpc', null);
  }
  if (code === 'ERR_HTTP2_ERROR') return new ExportError(noGrpc, 0);
  const isPlain = /wrong version number|packet length too long/.test(message);
  return isPlain ? new ExportError('the server does not speak TLS; start the endpoint with http://', null) : error;
}

function checkStatus(status: number, retryAfter: string | undefined): void {
  if (status >= 200 && status < 300) return;
  const wait = retryableStatuses.has(status) ? (retryAfterMs(retryAfter, Date.now()) ?? 0) : null;
  throw new ExportError(`the collector responded with status ${status}`, wait);
}

function grpcClient(
  collector: Collector,
  { path, rejectedIn }: { readonly path: string; readonly rejectedIn: RejectedIn },
  outbound: Outbound,
): CollectorClient {
  const url = new URL(collector.url);
  const headers = {
    'user-agent': 'easegress',
    ...collector.headers,
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    ...(collector.gzip ? { 'grpc-encoding': 'gzip' } : {}),
  };
  let client: Http2Client | null = null;
  const close = (): void => {
    client?.destroy();
    client = null;
  };
  return {
    async send(body, signal) {
      outbound.checkHost(url.hostname);
      const message = framed(collector.gzip ? await compress(body) : body, collector.gzip);
      if (client?.session.destroyed === false && isAtFormerAddress(client.session.socket, serverOfUrl(url))) close();
      if (client === null || client.session.closed || client.session.destroyed) {
        if (url.protocol === 'https:') trustSystemCas();
        const openTunnel = outbound.tunnelTo(url);
        const tunnel = openTunnel === null ? undefined : await openTunnel(signal);
        client = connectHttp2(url.origin, { lookup: outbound.lookup, ca: collector.ca }, tunnel?.unref());
        // The error of a session also reaches its streams.
        client.session.on('error', () => {}).unref();
      }
      const stream = client.session.request(headers, { signal });
      const fields: IncomingHttpHeaders = {};
      const chunks = firstChunks(stream);
      try {
        await new Promise((resolve, reject) => {
          const take = (more: IncomingHttpHeaders): void => void Object.assign(fields, more);
          stream.on('response', take).on('trailers', take).on('error', reject).on('close', resolve);
          stream.end(message);
        });
      } catch (error) {
        // A connection that has timed out may be silently dead.
        close();
        if (!(error instanceof Error)) throw error;
        const cause = error.cause instanceof Error && !signal.aborted ? error.cause : error;
        addRemedy(cause, outbound.adviceFor(url), collector.ca !== undefined);
        throw explained(cause);
      }
      checkCall(fields);
      return rejectedIn(Buffer.concat(chunks));
    },
    close,
  };
}

function framed(message: Uint8Array, isCompressed: boolean): Buffer {
  const prefix = Buffer.of(isCompressed ? 1 : 0, 0, 0, 0, 0);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

/** Explanations of the gRPC statuses that a user can act on. */
const codeNames = new Map([
  [7, ' (permission denied)'],
  [8, ' (resource exhausted)'],
  [12, ' (it has no receiver for this signal)'],
  [16, ' (unauthenticated)'],
]);

function checkCall(fields: IncomingHttpHeaders): void {
  if (fields[':status'] === undefined) throw new ExportError('the collector closed the connection', 0);
  checkStatus(Number(fields[':status']), fields['retry-after']);
  const code = Number(fields['grpc-status']);
  if (code === 0) return;
  if (Number.isNaN(code)) throw new ExportError(noGrpc, null);
  const asked =
    retryDelayIn(String(fields['grpc-status-details-bin'] ?? '')) ?? retryAfterMs(fields['retry-after'], Date.now());
  const isRetryable = retryableCodes.has(code) || (code === resourceExhausted && asked !== null);
  throw new ExportError(
    `the collector responded with gRPC status ${code}${codeNames.get(code) ?? ''}`,
    isRetryable ? (asked ?? 0) : null,
  );
}

// Status { repeated Any details = 3 }, Any { type_url = 1; value = 2 }, RetryInfo { Duration retry_delay = 1 }
/** Takes the value of `grpc-status-details-bin`. Returns milliseconds, or null if it has no readable RetryInfo. */
function retryDelayIn(details: string): number | null {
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
