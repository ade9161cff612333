// Runs the kubelet's probes against the application, as the Pod defined them. Nothing of a request but the kubelet's
// User-Agent reaches the application, and nothing of a response but its status comes back.

import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { ForwardedProbe, ForwardedProbes } from '#proxy/common/contract/sidecar-probes.ts';
import { probePort } from '#proxy/common/contract/sidecar.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { joinHostPort, unbracketed } from '#proxy/common/primitives/net/address.ts';
import { unmapped } from '#proxy/common/primitives/net/ip.ts';
import { closeServer, listen } from '#proxy/common/process/http-server.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { OpenSocket } from '#proxy/upstream/connections/connect.ts';
import { grpcRequest } from '#proxy/upstream/health/health-probe.ts';
import type { OpenAs } from './caller-address.ts';

interface ProbeContext {
  /** The address of the Pod. */
  readonly host: string;
  readonly userAgent: string;
  readonly signal: AbortSignal;
  /**
   * Connects to the application. If the Pod keeps the addresses of callers, the application sees the kubelet's address.
   */
  readonly open: OpenSocket;
}

interface ProbeResponse {
  readonly status: number;
  readonly location: string | undefined;
  readonly body: Buffer;
}

const tickMs = 100;
/** The kubelet follows this many redirects to the same host. */
const maxRedirects = 10;
/**
 * The kubelet accepts larger and less regular responses than Node does by default. Lenient
 * parsing is safe here, because the connection is used once and only the status is passed on.
 */
const likeKubelet = { insecureHTTPParser: true, maxHeaderSize: 1024 * 1024 };

export async function serveProbes(probes: ForwardedProbes, openAs: OpenAs | null, log: Log): Promise<AsyncDisposable> {
  const byPath = new Map(Object.entries(probes));
  const server = createServer(({ url = '', socket, headers }, response) => {
    const probe = byPath.get(url);
    if (probe === undefined) return void response.writeHead(404, { connection: 'close' }).end();
    const ended = new AbortController();
    response.on('close', () => ended.abort(new Error('the kubelet has stopped waiting')));
    if (probe.timeoutSeconds > 0) abortAfter(probe.timeoutSeconds, ended);
    const host = unmapped(socket.localAddress ?? '');
    const open = openAs?.(unmapped(socket.remoteAddress ?? '')) ?? connect;
    void run(probe, { host, open, userAgent: headers['user-agent'] ?? 'kube-probe', signal: ended.signal })
      .catch((error: unknown) => {
        log.info(
          { probe: probe.type, port: probe.port, reason: messageOf(ended.signal.reason ?? error) },
          'a probe of the application has failed',
        );
        return 503;
      })
      .then((status) => response.writeHead(status >= 200 ? status : 503).end());
  });
  await listen(server, { host: '', port: probePort });
  return { [Symbol.asyncDispose]: () => closeServer(server) };
}

/** Counts ticks instead of reading the clock, so that a stall of the sidecar does not use up the application's time. */
function abortAfter(seconds: number, controller: AbortController): void {
  let leftMs = seconds * 1000;
  const timer = setInterval(() => {
    leftMs -= tickMs;
    if (leftMs <= 0) controller.abort(new Error(`no answer within ${seconds} s`));
  }, tickMs);
  controller.signal.addEventListener('abort', () => clearInterval(timer));
}

/** Resolves with the status for the kubelet. */
async function run(probe: ForwardedProbe, context: ProbeContext): Promise<number> {
  if (probe.type === 'httpGet') return probeHttp(probe, context);
  if (probe.type === 'grpc') return probeGrpc(probe, context);
  (await dial(probe.port, context)).destroy();
  return 200;
}

async function dial(port: number, { host, open, signal }: ProbeContext): Promise<Socket> {
  const socket = open({ host, port, signal });
  await once(socket, 'connect');
  // A later error either reaches the request that uses this socket, or comes after the probe has its result.
  return socket.on('error', () => {});
}

/** Does not verify the server's certificate, because the kubelet does not either. */
async function dialUrl(url: URL, protocol: 'http/1.1' | 'h2', context: ProbeContext, authority = ''): Promise<Socket> {
  const isSecure = url.protocol === 'https:';
  const socket = await dial(Number(url.port || (isSecure ? 443 : 80)), context);
  if (!isSecure) return socket;
  const name = unbracketed(URL.parse(`http://${authority}`)?.hostname ?? '');
  const servername = isIP(name) === 0 ? name : '';
  const secure = connectTls({ socket, servername, rejectUnauthorized: false, ALPNProtocols: [protocol] });
  await once(secure, 'secureConnect');
  return secure;
}

async function probeHttp(probe: ForwardedProbe & { type: 'httpGet' }, context: ProbeContext): Promise<number> {
  const headers = headersOf(probe, context.userAgent);
  const send = probe.protocol === 'HTTP2' ? requestHttp2 : requestHttp1;
  let url = new URL(
    `${probe.scheme ?? 'http'}://${joinHostPort(context.host, probe.port)}/${probe.path?.replace(/^\//, '') ?? ''}`,
  );
  for (let redirects = 0; redirects < maxRedirects; redirects++) {
    const { status, location } = await send(url, headers, context);
    if (status < 300 || status >= 400) return status;
    const next = location === undefined ? null : URL.parse(location, url.href);
    if (next?.hostname !== url.hostname) return 200;
    url = next;
  }
  throw new Error(`stopped after ${maxRedirects} redirects`);
}

/** As with the kubelet, a header may be repeated, and an empty Accept or User-Agent removes the default. */
function headersOf({ httpHeaders }: ForwardedProbe & { type: 'httpGet' }, userAgent: string): OutgoingHttpHeaders {
  const headers = new Map<string, string | string[]>(Object.entries({ 'user-agent': userAgent, accept: '*/*' }));
  for (const [name, fields] of Map.groupBy(httpHeaders ?? [], (field) => field.name.toLowerCase())) {
    const values = fields.map(({ value }) => value);
    const [first = ''] = values;
    if (first === '' && headers.has(name)) headers.delete(name);
    else headers.set(name, values.length === 1 || name === 'host' ? first : values);
  }
  return Object.fromEntries(headers);
}

async function requestHttp1(url: URL, headers: OutgoingHttpHeaders, context: ProbeContext): Promise<ProbeResponse> {
  const socket = await dialUrl(url, 'http/1.1', context, headers.host);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const request = { path: url.pathname + url.search, headers: { host: url.host, ...headers } };
    get({ ...request, ...likeKubelet, createConnection: () => socket }, resolve).on('error', reject);
  });
  return { status: response.statusCode ?? 503, location: response.headers.location, body: await readStart(response) };
}

/** With a `body`, the request is a POST. */
async function requestHttp2(
  url: URL,
  fields: OutgoingHttpHeaders,
  context: ProbeContext,
  body?: Buffer,
): Promise<ProbeResponse> {
  const socket = await dialUrl(url, 'h2', context);
  // Errors of the session also end its stream.
  const session = connectHttp2(url, { createConnection: () => socket }).on('error', () => {});
  try {
    const { host = url.host, ...headers } = fields;
    const head = { ':method': body ? 'POST' : 'GET', ':authority': host, ':path': url.pathname + url.search };
    const { signal } = context;
    const stream = session.request({ ...head, ...headers }, { signal }).end(body);
    const [response] = await once(stream, 'response', { signal });
    return { status: response[':status'], location: response.location, body: await readStart(stream) };
  } finally {
    session.destroy();
  }
}

async function probeGrpc(
  { port, service, mode }: ForwardedProbe & { type: 'grpc' },
  context: ProbeContext,
): Promise<number> {
  const scheme = mode === 'TLS' ? 'https' : 'http';
  const url = new URL(`${scheme}://${joinHostPort(context.host, port)}/grpc.health.v1.Health/Check`);
  const headers = { 'content-type': 'application/grpc', te: 'trailers' };
  const { body } = await requestHttp2(url, headers, context, grpcRequest(service ?? ''));
  // Field 1 of the message is the status, and 1 is SERVING.
  return body[5] === 0x08 && body[6] === 1 ? 200 : 503;
}

/** Reads as much as the kubelet would, 10 KiB. */
async function readStart(body: AsyncIterable<Buffer>): Promise<Buffer> {
  let start = Buffer.alloc(0);
  for await (const chunk of body) if ((start = Buffer.concat([start, chunk])).length >= 10_240) break;
  return start;
}
