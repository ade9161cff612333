// One request of a health check, and the verdict on its response. It goes through an ordinary upstream, so it uses the same
// connect policy, TLS settings and protocol as traffic. Reasons never quote the response, which may be private.

import type { ProbeContent } from '#proxy/common/contract/units/balancing.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { beginEffort, compile, EffortError, RegexpError } from '#proxy/common/primitives/text/regexp.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { Upstream, UpstreamRequest } from '../upstream.ts';

/** Bytes of a response body that a check reads. */
export const checkedBodyBytes = 64 * 1024;

interface Response extends ResponseHead {
  readonly body: Buffer;
  readonly trailers: HeaderList | null;
}

interface ProbeOptions {
  readonly timeout: number;
  readonly path: string;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Resolves with the reason why the check failed, or null if it passed. */
export async function runProbe(upstream: Upstream, probe: ProbeContent, options: ProbeOptions): Promise<string | null> {
  const { timeout, clock, signal } = options;
  const { promise, resolve } = Promise.withResolvers<Response | string>();
  const needsBody = probe.kind === 'grpc' || probe.matchBody !== undefined;
  const abort = (): void => resolve('cancelled');
  const seen: { head?: Response } = {};
  const call = upstream.send(requestOf(probe, options.path), {
    inform() {},
    error: (cause) => resolve(cause.message),
    head(head, body) {
      seen.head = { ...head, body: Buffer.alloc(0), trailers: null };
      // The body is read even if it is not needed, because servers log a reset connection as an error.
      if (body === null) resolve(seen.head);
      else read(head, body, resolve);
    },
  });
  const cancelTimer = clock.timer(timeout, () => resolve(`no response within ${timeout} ms`));
  signal.addEventListener('abort', abort);
  const outcome = await promise;
  const response = needsBody ? outcome : (seen.head ?? outcome);
  signal.removeEventListener('abort', abort);
  cancelTimer();
  call.cancel(new ProxyError('ClientAbort', 'the health check has finished'));
  if (typeof response === 'string') return response;
  return mismatch(probe, response) ?? (probe.kind === 'grpc' ? grpcFailure(response) : null);
}

function requestOf({ kind, method, target, headers: fields, body }: ProbeContent, path: string): UpstreamRequest {
  const headers = HeaderList.of(['User-Agent', 'easegress-health-check']);
  for (const [name, value] of Object.entries(fields)) headers.set(name, value);
  const authority = headers.get('host') ?? '';
  const request: UpstreamRequest = {
    method,
    target: target || path || '/',
    authority,
    scheme: 'http',
    headers,
    body: null,
    tunnel: null,
  };
  switch (kind) {
    case 'http':
      return body === '' ? request : { ...request, body: new BufferBody(Buffer.from(body)) };
    case 'websocket':
      headers.set('Connection', 'Upgrade');
      headers.set('Upgrade', 'websocket');
      headers.set('Sec-WebSocket-Version', '13');
      headers.set('Sec-WebSocket-Key', crypto.getRandomValues(Buffer.alloc(16)).toString('base64'));
      return { ...request, tunnel: new BufferBody(normalClosure) };
    case 'grpc':
      headers.set('content-type', 'application/grpc');
      headers.set('te', 'trailers');
      return { ...request, target: '/grpc.health.v1.Health/Check', body: new BufferBody(grpcRequest(target)) };
  }
}

/** A masked Close frame with code 1000 (RFC 6455 5.5.1), so that the server logs no error. */
const normalClosure = Buffer.of(0x88, 0x82, 0, 0, 0, 0, 0x03, 0xe8);

/** A framed HealthCheckRequest, whose field 1 is the service. */
export function grpcRequest(service: string): Buffer {
  const name = Buffer.from(service);
  const length = name.length < 0x80 ? [name.length] : [(name.length & 0x7f) | 0x80, name.length >> 7];
  const message = Buffer.concat([Buffer.alloc(5), Buffer.of(0x0a, ...length), name]);
  message.writeUInt32BE(message.length - 5, 1);
  return message;
}

function read(head: ResponseHead, body: Body, done: (response: Response | string) => void): void {
  const chunks: Buffer[] = [];
  let length = 0;
  const end = (trailers: HeaderList | null): void =>
    done({ ...head, body: Buffer.concat(chunks, Math.min(length, checkedBodyBytes)), trailers });
  body.start({
    chunk(data) {
      if (length >= checkedBodyBytes) return;
      chunks.push(data);
      length += data.length;
      if (length >= checkedBodyBytes) end(null);
    },
    end,
    error: (cause) => done(cause.message),
  });
}

function mismatch(
  { statuses, matchHeaders, matchBody }: ProbeContent,
  { status, headers, body }: Response,
): string | null {
  if (!statuses.some(([first = 0, last = 0]) => status >= first && status <= last)) return `status ${status}`;
  try {
    beginEffort();
    for (const { name, value, regexp } of matchHeaders) {
      const found = Buffer.from(headers.get(name.toLowerCase()) ?? '', 'latin1').toString();
      if (regexp ? !compile(value).test(found) : found !== value) return `header ${name} does not match`;
    }
    if (matchBody === undefined) return null;
    const { value, regexp } = matchBody;
    return (regexp ? compile(value).test(body.toString()) : body.includes(value)) ? null : 'the body does not match';
  } catch (error) {
    if (error instanceof EffortError) return 'the response is too long for the regular expression';
    if (error instanceof RegexpError) return error.message;
    throw error;
  }
}

/** Field 1 of a HealthCheckResponse is the status, and 1 is SERVING. */
function grpcFailure({ headers, trailers, body }: Response): string | null {
  const status = Number((trailers ?? headers).get('grpc-status'));
  if (status === 12) return 'the server does not implement grpc.health.v1';
  if (status !== 0) return Number.isNaN(status) ? 'not a gRPC response' : `gRPC status ${status}`;
  return body[5] === 0x08 && body[6] === 1 ? null : 'the service is not SERVING';
}
