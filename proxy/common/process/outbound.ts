// The HTTP client for the gateway's own calls: to login servers, collectors, and for the `fetch` of functions. They
// carry no client traffic, so they use Node's client. The connect policy checks every address.

import { Agent as HttpAgent, type ClientRequest, type IncomingMessage, request as requestPlainly } from 'node:http';
import { Agent as HttpsAgent, type AgentOptions, request as requestSecurely, type RequestOptions } from 'node:https';
import { isIP, type LookupFunction } from 'node:net';
import { unbracketed } from '../primitives/net/address.ts';
import type { ConnectPolicy } from '../primitives/net/connect-policy.ts';
import { contentDecoders, isGzip } from '../primitives/content-codings.ts';
import { explained, statusError } from '../primitives/net/outbound-errors.ts';
import { socketLookup } from './dns/name-cache.ts';

/** Bytes. Key sets and verdicts are a few KB. */
const maxBodyBytes = 1024 * 1024;
const maxReadMs = 10_000;
const maxRedirects = 5;
const idleConnections = { keepAlive: true, maxSockets: 32, maxFreeSockets: 4, timeout: 30_000 };

export interface OutboundCall {
  readonly url: string;
  /** A call with a body is a POST. */
  readonly body?: string | Buffer;
  readonly headers?: Readonly<Record<string, string>>;
  /** Accepts any certificate. */
  readonly insecure?: boolean;
  /** Sends the call again if the server has just closed the idle connection. Always set by `fetch`. */
  readonly repeatable?: boolean;
  readonly signal: AbortSignal;
}

export interface OutboundAnswer {
  readonly status: number;
  /** `Content-Type`, or ``. */
  readonly type: string;
  readonly body: string;
}

type Hosts = Pick<ReadonlySet<string>, 'has'>;

export class Outbound {
  private readonly policy: ConnectPolicy;
  /** Hosts that may be inside the cluster; null = all. */
  private readonly inside: Hosts | null;
  private readonly connections: AgentOptions;
  /** Created on demand: with tenants each filter has its own agents, and few filters make requests. */
  private plain: HttpAgent | null = null;
  private secure: HttpsAgent | null = null;
  private readonly reading = new Map<string, Promise<string>>();

  constructor(policy: ConnectPolicy, inside: Hosts | null = null, connections: AgentOptions = idleConnections) {
    this.policy = policy;
    this.inside = inside;
    this.connections = connections;
  }

  /** A variant for a tenant's filter, with its own connections, so that it cannot reuse another tenant's. */
  within(inside: readonly string[]): Outbound {
    return new Outbound(this.policy, new Set(inside));
  }

  /** Returns a variant with its own connections, which the caller must close. */
  withConnections(options: AgentOptions): Outbound {
    return new Outbound(this.policy, this.inside, options);
  }

  close(): void {
    this.plain?.destroy();
    this.secure?.destroy();
  }

  /** Starts a request, which the caller must end. Throws for a forbidden address. */
  open(url: URL, options: RequestOptions): ClientRequest {
    this.checkHost(url.hostname);
    const isSecure = url.protocol === 'https:';
    const agent = options.agent ?? this.agent(isSecure);
    return (isSecure ? requestSecurely : requestPlainly)(url, { lookup: this.lookup, ...options, agent });
  }

  /** For `net.connect` and APIs that pass their options to it. Resolves names to allowed addresses only. */
  readonly lookup: LookupFunction = socketLookup((found, host) => {
    const allowed = found.filter(({ address }) => this.allows(address, host));
    if (allowed.length === 0) throw new Error(forbidden(host));
    return allowed;
  });

  /** Throws for a forbidden address. Needed because `net.connect` only calls `lookup` for names. */
  checkHost(host: string): void {
    const address = unbracketed(host);
    if (isIP(address) !== 0 && !this.allows(address, address)) throw new Error(forbidden(address));
  }

  private agent(isSecure: boolean): HttpAgent {
    if (isSecure) return (this.secure ??= new HttpsAgent(this.connections));
    return (this.plain ??= new HttpAgent(this.connections));
  }

  private allows(address: string, host: string): boolean {
    return this.policy.allows(address, this.inside?.has(host.toLowerCase()) === false);
  }

  /** Like `fetch`, but filters that read the same URL at the same time share one request. */
  read(url: string, signal: AbortSignal): Promise<string> {
    // Once a caller gives up, enough time has passed for the next one to start afresh. The others keep waiting.
    signal.addEventListener('abort', () => this.reading.delete(url), { once: true });
    const same = this.reading.get(url);
    if (same !== undefined) return same;
    const reading = this.fetch({ url, signal: AbortSignal.timeout(maxReadMs) }).finally(() => {
      if (this.reading.get(url) === reading) this.reading.delete(url);
    });
    this.reading.set(url, reading);
    return reading;
  }

  /** The body of a response with status 200; rejects for anything else. Redirects are not followed. */
  async fetch(call: OutboundCall): Promise<string> {
    const { status, body } = await this.ask({ ...call, repeatable: true }).catch((error: unknown) => {
      throw explained(error, call.signal);
    });
    if (status !== 200) throw statusError(status);
    return body.replace(/^\uFEFF/, '');
  }

  /** Downloads a file, following redirects. They may lead to any allowed address, so the caller must check a digest. */
  async download(
    url: string,
    { maxBytes, signal }: { readonly maxBytes: number; readonly signal: AbortSignal },
  ): Promise<Buffer> {
    try {
      for (let redirects = 0, next = url; ; redirects++) {
        const response = await this.send({ url: next, headers: { Accept: '*/*' }, repeatable: true, signal });
        const { statusCode: status = 0, headers } = response;
        if (status === 200) return await readBody(response, maxBytes);
        response.destroy();
        const isRedirect = status >= 300 && status < 400;
        if (!isRedirect || headers.location === undefined || redirects === maxRedirects) throw statusError(status);
        next = new URL(headers.location, next).href;
      }
    } catch (error) {
      throw explained(error, signal);
    }
  }

  /** For servers whose error responses are meaningful. */
  async ask(call: OutboundCall): Promise<OutboundAnswer> {
    const response = await this.send(call);
    const { statusCode: status = 0, headers: fields } = response;
    const body = decompressed(await readBody(response, maxBodyBytes), fields['content-encoding']);
    return { status, type: fields['content-type'] ?? '', body: body.toString() };
  }

  private async send(call: OutboundCall): Promise<IncomingMessage> {
    const { url, body, headers = {}, insecure = false, repeatable = false, signal } = call;
    const sent = this.open(new URL(url), {
      method: body === undefined ? 'GET' : 'POST',
      // Firewalls in front of identity providers often block requests without a User-Agent.
      headers: { Accept: 'application/json', 'User-Agent': 'easegress', ...headers },
      signal,
      ...(insecure ? { rejectUnauthorized: false } : {}),
    });
    const response = await responseTo(sent, body).catch((error: NodeJS.ErrnoException) => {
      if (repeatable && sent.reusedSocket && error.code === 'ECONNRESET') return null;
      throw error;
    });
    return response ?? this.send({ ...call, repeatable: false });
  }
}

/** Ends the request. Later errors also end the response, where the caller sees them. */
export function responseTo(request: ClientRequest, body?: string | Uint8Array): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => request.on('response', resolve).on('error', reject).end(body));
}

/** Reads a whole body. Returns null, and closes the connection, if it exceeds `maxBytes`. */
export async function readAtMost(body: AsyncIterable<Uint8Array>, maxBytes: number): Promise<Buffer | null> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of body) {
    length += chunk.length;
    if (length > maxBytes) return null;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

async function readBody(response: IncomingMessage, maxBytes: number): Promise<Buffer> {
  const body = await readAtMost(response, maxBytes);
  if (body === null) throw new Error(`the response is longer than ${maxBytes} bytes`);
  return body;
}

/** Object stores and CDNs send files as they were stored, even unasked and without declaring the coding. */
function decompressed(body: Buffer, encodingHeader = ''): Buffer {
  const coding = isGzip(body) ? 'gzip' : encodingHeader;
  const decode = contentDecoders.get(coding.toLowerCase());
  if (decode === undefined || body.length === 0) return body;
  try {
    return decode(body, { maxOutputLength: maxBodyBytes });
  } catch (cause) {
    const fault =
      cause instanceof RangeError ? `longer than ${maxBodyBytes} bytes when decompressed` : `not valid ${coding}`;
    throw new Error(`the response is ${fault}`, { cause });
  }
}

function forbidden(host: string): string {
  return `${host} is a forbidden address; use another one, or allow it with \`--allow-upstreams\` (chart: \`proxy.allowUpstreams\`)`;
}
