// An API server client over HTTP/1.1 with keep-alive. It handles authentication, errors and limits, and leaves paths to
// its callers. It never retries, because only the caller knows whether that is safe.

import {
  Agent as HttpAgent,
  type AgentOptions,
  type ClientRequest,
  type IncomingMessage,
  request as httpRequest,
} from 'node:http';
import { Agent as HttpsAgent, type AgentOptions as HttpsOptions, request as httpsRequest } from 'node:https';
import { tryJson, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';
import { retryAfterMs } from '#proxy/common/primitives/retry-after.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';
import { systemClock, type Clock } from '#proxy/common/process/clock.ts';
import { parseObjects } from '#operator/resources/pipeline/long-numbers.ts';
import { trustSystemCas } from '#proxy/common/process/egress/system-cas.ts';
import { closeIfMoved } from '#proxy/common/process/dns/moved-names.ts';
import { socketLookup } from '#proxy/common/process/dns/name-cache.ts';
import { serverOfUrl } from '#proxy/common/primitives/net/proxy-variables.ts';
import type { Access, Cluster } from './cluster.ts';
import { PendingApiCalls, type PendingApiCall } from './pending-api-calls.ts';
import { createReach, type Reach } from './reach.ts';
import { createServerClock, type ServerClock } from './server-clock.ts';

export interface ApiRequest {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Path on the server, such as `/api/v1/services`. The caller must escape any names in it. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  /** Default: JSON. */
  readonly contentType?: string;
  readonly accept?: string;
  readonly signal?: AbortSignal;
  /** Idle timeout for the response; default 30 s, 0 disables it. */
  readonly silenceMs?: number;
  /** Use a new connection, because a keep-alive one may have died silently. */
  readonly alone?: boolean;
  /** Sent instead of the cluster's token. Use a client without a certificate, which would take precedence. */
  readonly token?: string;
}

export function isNotFound(error: unknown): boolean {
  return error instanceof ApiError && error.status === 404;
}

/** Values of `accept` that ask for the metadata alone, of an object and of a list. */
export const metadataType = 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1';
export const metadataListType = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1';

export class ApiError extends Error {
  readonly status: number;
  /** `Expired`, `NotFound`, `Forbidden` …; `` if the server gave no reason. */
  readonly reason: string;
  /** From Retry-After; 0 when there is none. */
  readonly retryAfterMs: number;

  constructor(status: number, body: { reason?: unknown; message?: unknown }, waitMs = 0) {
    super(typeof body.message === 'string' && body.message !== '' ? body.message.slice(0, 500) : `status ${status}`);
    this.status = status;
    this.reason = typeof body.reason === 'string' ? body.reason : '';
    this.retryAfterMs = waitMs;
  }
}

/** The response violates the API server's protocol. */
export class AnswerError extends Error {}

/** The request timed out waiting for data. */
export class SilentError extends AnswerError {
  constructor(ms: number) {
    super(`no response for ${ms / 1000} s`);
  }
}

export interface ApiClient extends Disposable {
  readonly reach: Reach;
  readonly serverClock: ServerClock;
  /** Resolves with the parsed JSON response. */
  request(request: ApiRequest): Promise<unknown>;
  /**
   * Streams the response to `take` and resolves when the server ends it. A throw from `take` also ends it. `opened` is
   * called on a successful response head, before the first byte.
   */
  stream(request: ApiRequest, take: (chunk: Buffer) => void, opened?: () => void): Promise<void>;
}

/** A page of 500 objects of ordinary size has a few MiB. */
const maxResponseBytes = 256 * 1024 * 1024;
const maxErrorBodyBytes = 64 * 1024;
const silenceMs = 30_000;
/** Connect timeout, including the TLS handshake. */
const connectMs = 10_000;

export function createApiClient(cluster: Cluster, clock: Pick<Clock, 'now'> = systemClock): ApiClient {
  return new Client(cluster, clock);
}

class Client implements ApiClient {
  readonly reach: Reach;
  readonly serverClock = createServerClock(() => Date.now());
  private readonly cluster: Cluster;
  private readonly base: URL;
  private readonly flights: PendingApiCalls;
  private agents: Agents | null = null;

  constructor(cluster: Cluster, clock: Pick<Clock, 'now'>) {
    this.cluster = cluster;
    this.reach = createReach(clock);
    this.flights = new PendingApiCalls(clock);
    this.base = new URL(cluster.server);
    // Connections opened before the silence may be dead without ever reporting it.
    this.reach.onSilence((since, outage) => {
      const error = new AnswerError('the connection was silent while the API server was unreachable');
      this.flights.lose(since, error, outage);
      if (this.agents !== null) dropIdle(this.agents.kept);
    });
  }

  async request(request: ApiRequest): Promise<unknown> {
    const chunks: Buffer[] = [];
    let length = 0;
    await this.stream(request, (chunk) => {
      length += chunk.length;
      if (length > maxResponseBytes) throw new AnswerError(`the response has more than ${sizeText(maxResponseBytes)}`);
      chunks.push(chunk);
    });
    return parse(Buffer.concat(chunks, length).toString('utf8'));
  }

  async stream(request: ApiRequest, take: (chunk: Buffer) => void, opened?: () => void): Promise<void> {
    using flight = this.flights.begin(request.silenceMs === 0);
    let refused: unknown = null;
    const guarded = (chunk: Buffer): void => {
      flight.markReceived();
      this.reach.answered();
      try {
        take(chunk);
      } catch (error) {
        refused = error;
        throw error;
      }
    };
    try {
      // A failure to get a token or certificate also counts as an unreachable API server.
      const access = await this.cluster.access();
      const special = await this.cluster.openAgent?.(this.tlsOf(access));
      request.signal?.throwIfAborted();
      const agent = special ?? this.agentsFor(access)[request.alone === true ? 'alone' : 'kept'];
      const response = await this.send(request, { token: access.token, agent }, flight);
      this.serverClock.saw(response.headers.date);
      const status = response.statusCode ?? 0;
      if (status === 401) this.cluster.forget();
      if (status < 200 || status >= 300) throw await refusal(status, response);
      flight.markReceived();
      this.reach.answered();
      opened?.();
      await drain(response, guarded);
    } catch (error) {
      if (error !== refused) this.note(error, request.signal, flight);
      // Report a timeout as such, rather than as a generic abort.
      const reason: unknown = request.signal?.reason;
      if (reason instanceof AnswerError) throw reason;
      throw error;
    }
  }

  [Symbol.dispose](): void {
    this.agents?.kept.destroy();
    this.agents?.alone.destroy();
  }

  /** Updates the API server's reachability from a request's outcome. */
  private note(error: unknown, signal: AbortSignal | undefined, { receivedAt, connected }: PendingApiCall): void {
    // A cancellation says nothing about the server, but a timeout does.
    const cause: unknown = signal?.aborted === true ? signal.reason : error;
    if (signal?.aborted === true && !(cause instanceof AnswerError)) return;
    if (cause instanceof SilentError && connected) this.reach.waited(cause, receivedAt);
    else if (!(cause instanceof ApiError))
      this.reach.failed(cause, cause instanceof SilentError ? receivedAt : undefined);
    else if (cause.status >= 500) this.reach.faltered(cause);
  }

  private send(
    request: ApiRequest,
    access: { token: string; agent: HttpAgent },
    flight: PendingApiCall,
  ): Promise<IncomingMessage> {
    const { method = 'GET', path, query, body, signal } = request;
    const text = body === undefined ? null : Buffer.from(jsonOf(body));
    const headers: Record<string, string | number | string[]> = {
      ...this.cluster.headers,
      accept: request.accept ?? 'application/json',
      'user-agent': 'easegress',
    };
    const { token = access.token } = request;
    if (token !== '') headers['authorization'] = `Bearer ${token}`;
    if (text !== null) {
      headers['content-type'] = request.contentType ?? 'application/json';
      headers['content-length'] = text.length;
    }
    const search = query === undefined ? '' : `?${new URLSearchParams(query).toString()}`;
    const target = {
      host: unbracketed(this.base.hostname),
      port: this.base.port,
      path: `${this.base.pathname.replace(/\/$/, '')}${path}${search}`,
      method,
      headers,
      agent: access.agent,
      ...(signal === undefined ? {} : { signal }),
    };
    const sent = this.base.protocol === 'http:' ? httpRequest(target) : httpsRequest(target);
    closeIfMoved(sent, serverOfUrl(this.base));
    return answerTo(sent, text, { silence: request.silenceMs ?? silenceMs, flight });
  }

  /** Agents are reused until the CA or the client certificate changes. */
  private agentsFor(access: Access): Agents {
    const { agents } = this;
    const of = agents?.of;
    if (agents !== null && of?.ca === access.ca && of.certificate === access.certificate && of.key === access.key) {
      return agents;
    }
    // No socket limit here: each list-watch holds one, and callers that fetch in bulk limit themselves.
    const kept = this.agent(access, { keepAlive: true, maxFreeSockets: 16, keepAliveMsecs: 15_000 });
    if (agents !== null) {
      // In-flight responses finish on the old agent, which keeps no idle connections.
      agents.kept.maxFreeSockets = 0;
      dropIdle(agents.kept);
    }
    this.agents = { of: access, kept, alone: this.agent(access, { keepAlive: false }) };
    return this.agents;
  }

  private agent(access: Access, options: AgentOptions): HttpAgent {
    const { proxy = '' } = this.cluster;
    const proxied = {
      ...options,
      lookup: socketLookup(),
      ...(proxy !== '' && { proxyEnv: { HTTP_PROXY: proxy, HTTPS_PROXY: proxy } }),
    };
    return this.base.protocol === 'http:'
      ? new HttpAgent(proxied)
      : new HttpsAgent({ ...proxied, ...this.tlsOf(access) });
  }

  private tlsOf(access: Access): HttpsOptions {
    const { serverName, insecure } = this.cluster;
    if (access.ca === '') trustSystemCas();
    return {
      rejectUnauthorized: !insecure,
      minVersion: 'TLSv1.2',
      ...(serverName === '' ? {} : { servername: serverName }),
      ...(access.ca === '' ? {} : { ca: access.ca }),
      ...(access.certificate === '' ? {} : { cert: access.certificate, key: access.key }),
    };
  }
}

interface Agents {
  readonly of: Access;
  readonly kept: HttpAgent;
  /** A connection for each request. */
  readonly alone: HttpAgent;
}

function dropIdle(agent: HttpAgent): void {
  for (const idle of Object.values(agent.freeSockets)) for (const socket of idle ?? []) socket.destroy();
}

interface Bounds {
  /** Idle timeout in milliseconds, which also applies to the response head; 0 disables it. */
  readonly silence: number;
  readonly flight: PendingApiCall;
}

function answerTo(sent: ClientRequest, body: Buffer | null, { silence, flight }: Bounds): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const late = (ms: number): void => void sent.destroy(new SilentError(ms));
    // Node's own timeout starts once connected, which never happens on a network that drops packets.
    const connecting = setTimeout(late, connectMs, connectMs);
    const headMs = silence > 0 ? silence : silenceMs;
    const head = setTimeout(late, headMs, headMs);
    const over = (): void => {
      clearTimeout(connecting);
      clearTimeout(head);
    };
    sent.on('socket', (socket) => {
      if (!socket.connecting) return clearTimeout(connecting);
      // With TLS, connecting includes the handshake.
      socket.once('encrypted' in socket ? 'secureConnect' : 'connect', () => {
        clearTimeout(connecting);
        flight.connect();
      });
    });
    flight.onLost((error) => sent.destroy(error));
    sent.on('error', reject);
    sent.on('close', over);
    sent.on('response', (response) => {
      over();
      flight.onLost((error) => response.destroy(error));
      resolve(response);
    });
    if (silence > 0) sent.setTimeout(silence, () => late(silence));
    sent.end(body ?? undefined);
  });
}

function drain(response: IncomingMessage, take: (chunk: Buffer) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    response.on('data', (chunk: Buffer) => {
      try {
        take(chunk);
      } catch (error) {
        reject(error);
        response.destroy();
      }
    });
    response.on('end', () => resolve());
    response.on('error', reject);
    // A truncated response emits an `aborted` error. This handles a close with neither an error nor an end.
    response.on('close', () => reject(new AnswerError('the response was cut off')));
  });
}

async function refusal(status: number, response: IncomingMessage): Promise<ApiError> {
  let text = '';
  let length = 0;
  await drain(response, (chunk) => {
    length += chunk.length;
    if (length > maxErrorBodyBytes) throw new AnswerError('the error response is too long');
    text += chunk.toString('utf8');
  }).catch(() => undefined); // the status says enough
  const waitMs = retryAfterMs(response.headers['retry-after'], Date.now()) ?? 0;
  const body = tryJson(text);
  return new ApiError(status, body === undefined ? { message: text.trim() } : mappingOf(body), waitMs);
}

function parse(text: string): unknown {
  try {
    return parseObjects(text);
  } catch (error) {
    throw new AnswerError('the response is not JSON', { cause: error });
  }
}

/**
 * Escapes the same characters as Go. The API server stores the `data` of a ControllerRevision as bytes and re-encodes
 * it for a patch. With an unescaped `=>` in it, every patch would be rejected as a change to that immutable field.
 */
function jsonOf(body: unknown): string {
  const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(body).replace(/[<>&\u2028\u2029]/g, escaped);
}
