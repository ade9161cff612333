// The HTTP client for the gateway's own calls: to login servers, collectors, and for the `fetch` of functions. They
// carry no client traffic, so they use Node's client. The connect policy checks every address, also if the call
// goes through the company's HTTP proxy (egress/route.ts).

import { Agent as HttpAgent, type ClientRequest, type IncomingMessage, request as requestPlainly } from 'node:http';
import { Agent as HttpsAgent, type AgentOptions, request as requestSecurely, type RequestOptions } from 'node:https';
import { isIP, type LookupFunction, type Socket } from 'node:net';
import { unbracketed } from '../primitives/net/address.ts';
import { allowAll, type ConnectPolicy } from '../primitives/net/connect-policy.ts';
import { contentDecoders, isGzip } from '../primitives/content-codings.ts';
import { addRemedy, explained, ForbiddenAddress, statusError } from '../primitives/net/outbound-errors.ts';
import { closeIfMoved } from './dns/moved-names.ts';
import { socketLookup } from './dns/name-cache.ts';
import { serverOfUrl } from '../primitives/net/proxy-variables.ts';
import { type Destination, httpProxyAdvice, httpProxyFor } from './egress/route.ts';
import { trustSystemCas } from './egress/system-cas.ts';
import { tunnelledRequest, type TunnelOption, withTunnels } from './egress/tunnel-agent.ts';
import { openTunnel } from './egress/tunnel.ts';

/** Bytes. Key sets and verdicts are a few KB. */
const maxBodyBytes = 1024 * 1024;
const maxReadMs = 10_000;
const maxRedirects = 5;
/** All connections may stay open, because RemoteFilter and introspection need them for each request. */
const idleConnections = { keepAlive: true, maxSockets: 32, timeout: 30_000 };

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
  /** The time after which `signal` aborts. Set it if it is below four seconds, or a wait for DNS may use it up. */
  readonly timeoutMs?: number;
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
  /** A tenant's Services, which are called directly. Its other hosts must be outside the cluster. Null = no tenant. */
  private readonly inside: Hosts | null;
  private readonly connections: AgentOptions;
  /** Created on demand: with tenants each filter has its own agents, and few filters make requests. */
  private readonly agents: Record<string, HttpAgent> = {};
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
    for (const agent of Object.values(this.agents)) agent.destroy();
  }

  /**
   * Starts a request, which the caller must end. Throws for a forbidden address. Pass `dnsName` if `options.lookup`
   * resolves another name than the host of the URL.
   */
  open(url: URL, options: RequestOptions & { readonly agent?: boolean }, dnsName = url.hostname): ClientRequest {
    this.checkHost(url.hostname);
    const isSecure = url.protocol === 'https:';
    if (isSecure && options.rejectUnauthorized !== false) trustSystemCas();
    const tunnel = this.tunnelTo(url, { isHttp1: true });
    const agent = this.agent(isSecure, tunnel !== null, options.agent !== false);
    const start = (more?: TunnelOption): ClientRequest =>
      (isSecure ? requestSecurely : requestPlainly)(url, { lookup: this.lookup, ...options, ...more, agent });
    const request = tunnel === null ? start() : tunnelledRequest(start, tunnel);
    closeIfMoved(request, { host: dnsName, port: serverOfUrl(url).port });
    return request.on('error', (error) =>
      addRemedy(error, this.adviceFor(url), (options.ca ?? this.connections.ca) !== undefined),
    );
  }

  /** Returns a function that connects through the company's HTTP proxy, or null if the URL is called directly. */
  tunnelTo(url: URL, { isHttp1 = false } = {}): ((signal: AbortSignal) => Promise<Socket>) | null {
    const to = this.destinationOf(url);
    if (to === null || httpProxyFor(to) === '') return null;
    return (signal) => openTunnel({ ...to, isHttp1 }, (address) => this.allows(address, to.host), signal);
  }

  /** A hint to append to the error of a failed direct call, if the company's HTTP proxy was not used. Otherwise empty. */
  adviceFor(url: URL): string {
    const to = this.destinationOf(url);
    return to === null ? '' : httpProxyAdvice(to);
  }

  private destinationOf(url: URL): Destination | null {
    const server = serverOfUrl(url);
    return this.inside?.has(server.host) === true ? null : { ...server, outside: this.inside !== null };
  }

  /** For `net.connect` and APIs that pass their options to it. Resolves names to allowed addresses only. */
  readonly lookup: LookupFunction = this.lookupWithin(Infinity);

  /** Like `lookup`, for a call whose timeout may be less than four seconds. */
  lookupWithin(timeoutMs: number): LookupFunction {
    return socketLookup((address, host) => this.allows(address, host), timeoutMs);
  }

  /** Throws for a forbidden address. Needed because `net.connect` only calls `lookup` for names. */
  checkHost(host: string): void {
    const address = unbracketed(host);
    if (isIP(address) !== 0 && !this.allows(address, address)) throw new ForbiddenAddress(address);
  }

  private agent(isSecure: boolean, isTunnelled: boolean, isShared: boolean): HttpAgent {
    const create = (options: AgentOptions): HttpAgent => {
      const agent = isSecure ? new HttpsAgent(options) : new HttpAgent(options);
      return isTunnelled ? withTunnels(agent) : agent;
    };
    return isShared ? (this.agents[`${isSecure} ${isTunnelled}`] ??= create(this.connections)) : create({});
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
    const { url, body, headers = {}, insecure = false, repeatable = false, signal, timeoutMs } = call;
    const sent = this.open(new URL(url), {
      method: body === undefined ? 'GET' : 'POST',
      // Firewalls in front of identity providers often block requests without a User-Agent.
      headers: { Accept: 'application/json', 'User-Agent': 'easegress', ...headers },
      signal,
      ...(timeoutMs !== undefined && { lookup: this.lookupWithin(timeoutMs) }),
      ...(insecure ? { rejectUnauthorized: false } : {}),
    });
    const response = await responseTo(sent, body).catch((error: NodeJS.ErrnoException) => {
      if (repeatable && sent.reusedSocket && error.code === 'ECONNRESET') return null;
      throw error;
    });
    return response ?? this.send({ ...call, repeatable: false });
  }
}

/** For commands. Node's own `fetch` would ignore the system's CAs, and send calls for loopback to the HTTP proxy. */
export async function fetchOnce(
  url: URL,
  {
    body,
    ...options
  }: Pick<RequestOptions, 'method' | 'headers' | 'signal' | 'socketPath'> & { readonly body?: string | null },
): Promise<Response> {
  const response = await responseTo(new Outbound(allowAll).open(url, { ...options, agent: false }), body ?? undefined);
  const { statusCode: status = 500, headersDistinct } = response;
  const headers = Object.entries(headersDistinct).map(([name, values = []]): [string, string] => [
    name,
    values.join(', '),
  ]);
  const isEmpty = [204, 205, 304].includes(status);
  if (isEmpty) response.resume();
  return new Response(isEmpty ? null : ReadableStream.from(response), { status, headers });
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
