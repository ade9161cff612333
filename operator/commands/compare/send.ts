// Sends one request to a gateway. It only connects to the gateway's address, whatever host the request names, and follows
// no redirect.

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { TLSSocket } from 'node:tls';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { timeoutSignal } from '#proxy/common/process/timers.ts';

export interface Probe {
  readonly method: string;
  readonly host: string;
  readonly target: string;
}

export interface Sending {
  readonly headers: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
}

export interface Reply {
  readonly status: number;
  readonly headers: IncomingMessage['headersDistinct'];
  /** At most `maxBodyBytes` bytes. */
  readonly body: Buffer;
  /** The body was cut off or timed out. */
  readonly unfinished: boolean;
  /** The start of the fingerprint, if the certificate is for the host. */
  readonly certificate: string | undefined;
}

export type Result = Reply | { readonly failure: string };

const maxBodyBytes = 4 * 1024 * 1024;

export async function send(
  gateway: URL,
  { method, host, target }: Probe,
  { headers, timeoutMs }: Sending,
): Promise<Result> {
  const name = host.replace(/:\d+$/, '');
  const signal = timeoutSignal(timeoutMs);
  const request = new Outbound(allowAll).open(gateway, {
    method,
    path: target.toWellFormed().replaceAll(/[^!-~]+/g, (text) => encodeURIComponent(text)),
    headers: { 'user-agent': 'easegress-compare', accept: '*/*', ...headers, host },
    agent: false,
    signal,
    maxHeaderSize: 256 * 1024,
    servername: isIP(name) === 0 ? name : '',
    // Certificates are compared rather than verified: both gateways serve a self-signed certificate for hosts that have
    // none.
    rejectUnauthorized: false,
  });
  // Errors after the head also end the response, where they are handled.
  request.on('error', () => undefined);
  try {
    const [response] = (await once(request.end(), 'response', { signal })) as [IncomingMessage];
    const shown = response.socket instanceof TLSSocket ? response.socket.getPeerX509Certificate() : undefined;
    const certificate = shown?.checkHost(name) === undefined ? undefined : shown.fingerprint256.slice(0, 23);
    return {
      status: response.statusCode ?? 0,
      headers: response.headersDistinct,
      certificate,
      ...(await bodyOf(response)),
    };
  } catch (error) {
    return { failure: signal.aborted ? 'timeout' : ((error as NodeJS.ErrnoException).code ?? String(error)) };
  } finally {
    request.destroy();
  }
}

async function bodyOf(response: AsyncIterable<Buffer>): Promise<Pick<Reply, 'body' | 'unfinished'>> {
  const chunks: Buffer[] = [];
  let size = 0;
  let unfinished = false;
  try {
    for await (const chunk of response) {
      chunks.push(chunk);
      size += chunk.length;
      if (size >= maxBodyBytes) break;
    }
  } catch {
    unfinished = true;
  }
  return { body: Buffer.concat(chunks, Math.min(size, maxBodyBytes)), unfinished };
}
