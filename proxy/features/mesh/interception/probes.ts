// Runs the kubelet's probes against the application, as the Pod defined them. Nothing of a request but the kubelet's
// User-Agent reaches the application, and nothing of a response but its status comes back.

import { once } from 'node:events';
import { createServer, get, type IncomingMessage } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { get as getSecurely } from 'node:https';
import { connect } from 'node:net';
import type { ForwardedProbe, ForwardedProbes } from '#proxy/common/contract/sidecar-probes.ts';
import { probePort } from '#proxy/common/contract/sidecar.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { unmapped } from '#proxy/common/primitives/net/ip.ts';
import { closeServer, listen } from '#proxy/common/process/http-server.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { grpcRequest } from '#proxy/upstream/health/health-probe.ts';

interface Probing {
  /** The address of the Pod. */
  readonly host: string;
  readonly userAgent: string;
  readonly signal: AbortSignal;
}

const tickMs = 100;
/** The kubelet follows this many redirects to the same host. */
const maxRedirects = 10;
/**
 * The kubelet verifies no certificates, and accepts larger and less regular responses than Node does by default. Lenient
 * parsing is safe here, because the connection is used once and only the status is passed on.
 */
const likeKubelet = { agent: false, rejectUnauthorized: false, insecureHTTPParser: true, maxHeaderSize: 1024 * 1024 };

export async function serveProbes(probes: ForwardedProbes, log: Log): Promise<AsyncDisposable> {
  const byPath = new Map(Object.entries(probes));
  const server = createServer(({ url = '', socket, headers }, response) => {
    const probe = byPath.get(url);
    if (probe === undefined) return void response.writeHead(404, { connection: 'close' }).end();
    const ended = new AbortController();
    response.on('close', () => ended.abort(new Error('the kubelet has stopped waiting')));
    if (probe.timeoutSeconds > 0) abortAfter(probe.timeoutSeconds, ended);
    const host = unmapped(socket.localAddress ?? '');
    void run(probe, { host, userAgent: headers['user-agent'] ?? 'kube-probe', signal: ended.signal })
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
async function run(probe: ForwardedProbe, probing: Probing): Promise<number> {
  if (probe.type === 'httpGet') return askHttp(probe, probing);
  if (probe.type === 'grpc') return askGrpc(probe, probing);
  const socket = connect({ host: probing.host, port: probe.port, signal: probing.signal });
  await once(socket, 'connect');
  socket.destroy();
  return 200;
}

async function askHttp(
  probe: ForwardedProbe & { type: 'httpGet' },
  { host, userAgent, signal }: Probing,
): Promise<number> {
  const stated = (probe.httpHeaders ?? []).map(({ name, value }) => [name.toLowerCase(), value] as const);
  const headers = { 'user-agent': userAgent, accept: '*/*', ...Object.fromEntries(stated) };
  let url = new URL(
    `${probe.scheme ?? 'http'}://${joinHostPort(host, probe.port)}/${probe.path?.replace(/^\//, '') ?? ''}`,
  );
  for (let redirects = 0; redirects < maxRedirects; redirects++) {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const options = { headers, signal, ...likeKubelet };
      (url.protocol === 'https:' ? getSecurely : get)(url, options, resolve).on('error', reject);
    });
    const {
      statusCode = 503,
      headers: { location },
    } = response;
    await readStart(response);
    if (statusCode < 300 || statusCode >= 400) return statusCode;
    const next = location === undefined ? null : URL.parse(location, url.href);
    if (next?.hostname !== url.hostname) return 200;
    url = next;
  }
  throw new Error(`stopped after ${maxRedirects} redirects`);
}

async function askGrpc(
  { port, service }: ForwardedProbe & { type: 'grpc' },
  { host, signal }: Probing,
): Promise<number> {
  // Errors of the session also end its stream.
  const session = connectHttp2(`http://${joinHostPort(host, port)}`).on('error', () => {});
  try {
    const head = {
      ':method': 'POST',
      ':path': '/grpc.health.v1.Health/Check',
      'content-type': 'application/grpc',
      te: 'trailers',
    };
    const reply = await readStart(session.request(head, { signal }).end(grpcRequest(service ?? '')));
    // Field 1 of the message is the status, and 1 is SERVING.
    return reply[5] === 0x08 && reply[6] === 1 ? 200 : 503;
  } finally {
    session.destroy();
  }
}

/** Reads as much as the kubelet would, 10 KiB. */
async function readStart(body: AsyncIterable<Buffer>): Promise<Buffer> {
  let start = Buffer.alloc(0);
  for await (const chunk of body) if ((start = Buffer.concat([start, chunk])).length >= 10_240) break;
  return start;
}
