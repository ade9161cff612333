// The connections of one session to one server of a registry. All of them pass the connect policy, use the TLS settings
// of the ServiceRegistry, and end with the session. Every failure is a RegistryError, unless a signal has aborted.

import { setMaxListeners } from 'node:events';
import { Agent, type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import { connect as connectTcp, isIP, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { nameCache } from '#proxy/common/process/dns/name-cache.ts';
import { codeOf, messageOf } from '#proxy/common/primitives/errors.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { type Clock, pause, systemClock } from '#proxy/common/process/clock.ts';
import { readAtMost, responseTo } from '#proxy/common/process/outbound.ts';
import { trustSystemCas } from '#proxy/common/process/egress/system-cas.ts';
import { ForbiddenAddress } from '#proxy/common/primitives/net/outbound-errors.ts';
import { type Destination, httpProxyAdvice, httpProxyFor } from '#proxy/common/process/egress/route.ts';
import { openTunnel } from '#proxy/common/process/egress/tunnel.ts';
import { timeoutSignal } from '#proxy/common/process/timers.ts';
import { whenMoved } from '#proxy/common/process/dns/moved-names.ts';
import type { RegistryAccess } from '../compile/registry.ts';
import { type RegistryEndpoint, registryEndpoint, type ServiceRegistrySpec } from '../resources/service-registry.ts';
import { RegistryError, TooLargeError } from './registry-error.ts';

export type Credentials = RegistryAccess['credentials'];

export interface TransportOptions {
  readonly spec: ServiceRegistrySpec;
  readonly credentials: Credentials;
  /** Selects the endpoint, and then the address of its name, in rotation. */
  readonly turn: number;
  /** The connect policy, for a resolved address. */
  readonly allows: (address: string) => boolean;
  /** Set if a tenant chose the endpoints. It decides whether the company's HTTP proxy may be used. */
  readonly tenant?: RegistryAccess['tenant'];
  /** Closes the transport. */
  readonly signal: AbortSignal;
  /**
   * The endpoint's name has moved away from a connection, so the caller should begin a new session. Single connections are
   * not replaced, because indexes, tokens and watches only hold for the server that has issued them.
   */
  readonly onMoved?: () => void;
  readonly clock?: Clock;
  /** Default: the system resolver. */
  readonly lookup?: (name: string) => Promise<readonly { readonly address: string }[]>;
}

export interface Call {
  readonly method?: string;
  /** Already encoded. It is appended to the endpoint's path. */
  readonly path: string;
  /** Undefined values are left out. */
  readonly query?: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly headers?: Readonly<Record<string, string>>;
  /** The body, in one of two forms. */
  readonly json?: unknown;
  readonly form?: Readonly<Record<string, string>>;
  /** How long the registry may deliberately hold the request. It is added to the timeout. */
  readonly waitMs?: number;
  readonly signal?: AbortSignal;
}

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/** Per response, after decompression. */
export const maxResponseBytes = 64 * 1024 * 1024;

export class Transport {
  readonly spec: ServiceRegistrySpec;
  readonly credentials: Credentials;
  readonly endpoint: RegistryEndpoint;
  /** `host:port`. */
  readonly authority: string;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly syncIntervalMs: number;
  private readonly allows: TransportOptions['allows'];
  /** Null if the company's HTTP proxy never applies: to a Service, or to ZooKeeper, which does not speak HTTP. */
  private readonly destination: Destination | null;
  private readonly onMoved: TransportOptions['onMoved'];
  private readonly lookup: NonNullable<TransportOptions['lookup']>;
  /** How often each endpoint has been tried before. */
  private readonly round: number;
  private readonly sockets = new Set<Socket>();
  private readonly agent = new Agent({ keepAlive: true, maxFreeSockets: 16 });
  private context: SecureContext | undefined;

  constructor({
    spec,
    credentials,
    turn,
    allows,
    tenant,
    signal,
    clock = systemClock,
    lookup,
    onMoved,
  }: TransportOptions) {
    const written = spec.endpoints[turn % spec.endpoints.length] ?? '';
    const endpoint = registryEndpoint(written);
    if (endpoint === null) throw new TypeError('the schema has let an invalid endpoint pass');
    this.endpoint = { ...endpoint, secure: endpoint.secure || (spec.tls !== undefined && !/^\w+:\/\//.test(written)) };
    this.authority = joinHostPort(endpoint.host, endpoint.port);
    this.spec = spec;
    this.credentials = credentials;
    this.allows = allows;
    this.onMoved = onMoved;
    const scheme = this.endpoint.secure ? 'https' : 'http';
    const isDirect = tenant === 'service' || spec.type === 'zookeeper';
    this.destination = isDirect ? null : { ...endpoint, scheme, outside: tenant === 'outside' };
    this.lookup = lookup ?? (async (name) => (await nameCache.resolve(name, this.timeoutMs)).addresses);
    this.round = Math.floor(turn / spec.endpoints.length);
    this.signal = signal;
    this.clock = clock;
    this.timeoutMs = durationMs(spec.timeout);
    this.syncIntervalMs = durationMs(spec.syncInterval);
    this.agent.createConnection = (_options, done) => {
      // Node ignores the socket if there is an error.
      const give = done as (error: unknown, socket?: Socket) => void;
      this.connect().then((socket) => give(null, socket), give);
      return undefined;
    };
    // There may be a listener for each service.
    setMaxListeners(0, signal);
    const close = (): void => {
      for (const socket of this.sockets) socket.destroy();
    };
    signal.addEventListener('abort', close, { once: true });
  }

  /** Resolves early, without an error, when the transport closes or `signal` aborts. */
  pause(ms: number, signal?: AbortSignal): Promise<void> {
    return pause(this.clock, ms, this.signal, ...(signal === undefined ? [] : [signal]));
  }

  /** A connection to the host of the endpoint, after the TLS handshake if it has one. */
  async connect({ port = this.endpoint.port, alpn }: { port?: number; alpn?: string } = {}): Promise<Socket> {
    const to = this.destination && { ...this.destination, port, isHttp1: alpn === undefined };
    if (to !== null && httpProxyFor(to) !== '') return this.tunnel(to, alpn);
    let failure: unknown;
    for (const address of await this.addresses()) {
      try {
        const socket = await this.established(connectTcp({ host: address, port, noDelay: true }), 'connect');
        nameCache.noteConnection(this.endpoint.host, false);
        socket.setKeepAlive(true, 15_000);
        if (this.onMoved) whenMoved(socket, { host: this.endpoint.host, port }, this.onMoved);
        return this.endpoint.secure ? await this.secured(socket, alpn) : socket;
      } catch (error) {
        failure = this.failure(error);
        if (!(failure instanceof RegistryError) || failure.reason !== 'Unreachable') throw failure;
      }
    }
    nameCache.noteConnection(this.endpoint.host, true);
    throw failure;
  }

  private async tunnel(to: Destination, alpn: string | undefined): Promise<Socket> {
    const signal = AbortSignal.any([this.signal, timeoutSignal(this.timeoutMs)]);
    const socket = await openTunnel(to, this.allows, signal).catch((cause: unknown) => {
      throw new RegistryError(cause instanceof ForbiddenAddress ? 'AddressRefused' : 'Unreachable', messageOf(cause), {
        cause,
      });
    });
    this.sockets.add(socket);
    // openTunnel() connects directly if the name turns out to be internal.
    if (this.onMoved) whenMoved(socket, to, this.onMoved);
    socket.on('error', () => {}).once('close', () => this.sockets.delete(socket));
    return this.endpoint.secure ? this.secured(socket, alpn) : socket;
  }

  /** Ends the message of a failed direct connection, if the environment has an HTTP proxy that was not used. */
  private get proxyAdvice(): string {
    return this.destination === null ? '' : httpProxyAdvice(this.destination);
  }

  /** Resolves for any status code. */
  async request(call: Call): Promise<Answer> {
    const headers = { 'accept-encoding': 'gzip', ...call.headers };
    return this.exchange({ ...call, headers }, async (response) => {
      const body = await readAtMost(response, maxResponseBytes);
      if (body === null) throw new TooLargeError();
      const plain = response.headers['content-encoding'] === 'gzip' && body.length > 0 ? await unzipped(body) : body;
      return { status: response.statusCode ?? 0, headers: response.headers, text: plain.toString() };
    });
  }

  /** The Basic authentication header, if a user is set. */
  basicAuthorization(): Record<string, string> {
    const { username, password = '' } = this.credentials;
    if (username === undefined) return {};
    return { authorization: `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}` };
  }

  /** Opens an endless response stream. The timeout covers the response head. Pass body errors to `failure`. */
  stream(call: Call): Promise<IncomingMessage> {
    return this.exchange(call, (response) => Promise.resolve(response));
  }

  failure(error: unknown): unknown {
    if (error instanceof RegistryError || !(error instanceof Error) || error.name === 'AbortError') return error;
    const code = 'code' in error ? String(error.code) : error.message;
    if (/^ERR_(?:SSL|TLS|OSSL)|CERT|^UNABLE_TO|^EPROTO$/.test(code)) return tlsFailure(this.authority, error);
    if (code.startsWith('HPE_')) {
      return new RegistryError('BadResponse', `${this.authority} does not answer in HTTP; check its port and scheme`);
    }
    return new RegistryError('Unreachable', `the connection to ${this.authority} failed (${code})${this.proxyAdvice}`, {
      cause: error,
    });
  }

  private async exchange<T>(call: Call, take: (response: IncomingMessage) => Promise<T>): Promise<T> {
    this.signal.throwIfAborted();
    const { body, type } = bodyOf(call);
    const ms = this.timeoutMs + (call.waitMs ?? 0);
    const late = Promise.withResolvers<never>();
    const sent = request({
      agent: this.agent,
      method: call.method ?? (body === undefined ? 'GET' : 'POST'),
      path: this.endpoint.path + call.path + queryOf(call),
      headers: { host: this.authority, accept: 'application/json', ...type, ...call.headers },
      signal: call.signal,
    });
    const cancel = this.clock.timer(ms, () => {
      late.reject(
        new RegistryError('Unreachable', `${this.authority} has not answered within ${ms} ms${this.proxyAdvice}`),
      );
      sent.destroy();
    });
    let answered = false;
    try {
      const response = await Promise.race([responseTo(sent, body), late.promise]);
      answered = true;
      return await Promise.race([take(response), late.promise]);
    } catch (error) {
      // The server may have closed an idle connection just as it was reused.
      const reset = codeOf(error) === 'ECONNRESET';
      if (!(reset && sent.reusedSocket && !answered)) throw this.failure(error);
    } finally {
      cancel();
    }
    return this.exchange(call, take);
  }

  /** The addresses of the endpoint that the connect policy allows, in the order in which to try them. */
  async addresses(): Promise<readonly string[]> {
    const { host } = this.endpoint;
    const found = await this.lookup(host).catch((error: unknown) => {
      throw this.failure(error);
    });
    const allowed = found.map(({ address }) => address).filter(this.allows);
    // A name often resolves to all servers of a cluster. A server that is silent or has no quorum must not always be
    // tried first.
    const first = this.round % allowed.length;
    if (allowed.length > 0) return [...allowed.slice(first), ...allowed.slice(0, first)];
    const remedy = 'use another address, or add it to `proxy.allowUpstreams` in the values of the chart';
    throw new RegistryError('AddressRefused', `connections to ${host} are not allowed; ${remedy}`);
  }

  private async secured(socket: Socket, alpn: string | undefined): Promise<Socket> {
    const { ca, certificate: cert, key } = this.credentials;
    const name = this.spec.tls?.serverName ?? this.endpoint.host;
    try {
      if (!ca) trustSystemCas();
      this.context ??= createSecureContext({ ca, cert, key });
      const secure = connectTls({
        socket,
        secureContext: this.context,
        host: name,
        ...(isIP(name) === 0 && { servername: name }),
        ...(alpn !== undefined && { ALPNProtocols: [alpn] }),
        rejectUnauthorized: this.spec.tls?.insecureSkipVerify !== true,
      });
      return await this.established(secure, 'secureConnect');
    } catch (error) {
      socket.destroy();
      throw error instanceof RegistryError || !(error instanceof Error) ? error : tlsFailure(this.authority, error);
    }
  }

  private established(socket: Socket, event: 'connect' | 'secureConnect'): Promise<Socket> {
    return new Promise((resolve, reject) => {
      const fail = (what: string): void => {
        cancel();
        reject(new RegistryError('Unreachable', `the connection to ${this.authority} ${what}${this.proxyAdvice}`));
        socket.destroy();
      };
      const cancel = this.clock.timer(this.timeoutMs, () => fail(`was not established within ${this.timeoutMs} ms`));
      this.sockets.add(socket);
      socket.on('error', reject).once('close', () => {
        this.sockets.delete(socket);
        fail('was closed');
      });
      socket.once(event, () => {
        cancel();
        resolve(socket);
      });
      if (this.signal.aborted) socket.destroy();
    });
  }
}

/** Throws unless the status is 2xx. */
export function expectSuccess({ status, text }: Pick<Answer, 'status' | 'text'>): void {
  if (status >= 200 && status <= 299) return;
  const answered = `the registry answered ${status}`;
  if (status === 401 || status === 403) {
    throw new RegistryError('Unauthorized', `${answered}; check \`auth\` and its permissions`);
  }
  // A load balancer sends these for a registry that is down. `Unreachable` has the short back-off, so recovery is quick.
  if (status >= 502 && status <= 504) throw new RegistryError('Unreachable', `${answered}; it is down or starting`);
  // Go, nginx and Tomcat answer with these texts if a TLS port gets plain HTTP.
  if (status === 400 && /to (?:an )?HTTPS|requires TLS/.test(text.slice(0, 1000))) {
    throw new RegistryError('TLSFailed', 'the registry expects TLS; use `https://` in `endpoints`');
  }
  if (status >= 300 && status <= 399) {
    const remedy = 'redirects are not followed, so check the scheme and the path in `endpoints`, and `auth`';
    throw new RegistryError('BadResponse', `${answered}; ${remedy}`);
  }
  const remedy = status === 404 ? '; check the port and the path in `endpoints`, and `type`' : '';
  throw new RegistryError('BadResponse', answered + remedy);
}

/** The JSON of a 2xx response. */
export function jsonOf(answer: Answer): unknown {
  expectSuccess(answer);
  try {
    return JSON.parse(answer.text);
  } catch {
    const what = answer.text.trimStart().startsWith('<') ? 'HTML or XML' : 'invalid or incomplete JSON';
    throw new RegistryError('BadResponse', `the registry answered with ${what}; check \`endpoints\` and \`type\``);
  }
}

function tlsFailure(authority: string, error: Error): RegistryError {
  const code = 'code' in error ? String(error.code) : error.message;
  const [, remedy = 'check `tls`'] = tlsRemedies.find(([codes]) => codes.test(code)) ?? [];
  return new RegistryError('TLSFailed', `TLS with ${authority} failed (${code}); ${remedy}`, { cause: error });
}

const tlsRemedies: readonly (readonly [codes: RegExp, remedy: string])[] = [
  [
    /ALERT_.*(?:CERTIFICATE|UNKNOWN_CA)/,
    'set `tls.certificate` and `tls.key` to a certificate that the registry trusts',
  ],
  [/^UNABLE_TO|SELF_SIGNED/, 'set `tls.ca` to the CA of its certificate'],
  [/ALTNAME/, 'set `tls.serverName` to a name in its certificate'],
  [/CERT_HAS_EXPIRED/, 'renew the certificate of the registry'],
  [/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/, 'this port does not use TLS, so check the port in `endpoints`'],
];

async function unzipped(body: Buffer): Promise<Buffer> {
  try {
    return await promisify(gunzip)(body, { maxOutputLength: maxResponseBytes });
  } catch (error) {
    if (error instanceof RangeError) throw new TooLargeError();
    throw new RegistryError('BadResponse', 'the compressed response is invalid');
  }
}

function bodyOf({ json, form }: Call): { readonly body?: string; readonly type?: Record<string, string> } {
  if (json !== undefined) return { body: JSON.stringify(json), type: { 'content-type': 'application/json' } };
  if (form === undefined) return {};
  const type = { 'content-type': 'application/x-www-form-urlencoded; charset=utf-8' };
  return { body: new URLSearchParams(form).toString(), type };
}

function queryOf({ query = {} }: Call): string {
  const pairs = Object.entries(query).flatMap(([name, value = []]) =>
    [value].flat().map((each) => `${name}=${encodeURIComponent(each.toWellFormed())}`),
  );
  return pairs.length === 0 ? '' : `?${pairs.join('&')}`;
}
