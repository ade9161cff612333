// The client sockets of a function's `net` and `tls`. The main thread holds the real connection and does TLS
// (../socket-broker.ts), so no object of Node's networking ever reaches the function.

import { Duplex } from 'node:stream';
import type { ConnectionOptions, PeerCertificate } from 'node:tls';
import {
  socketWindow,
  tlsOptionNames,
  type Handshake,
  type Post,
  type SocketCommand,
  type SocketEvent,
  type SocketMessage,
} from './messages.ts';

type Options = Omit<ConnectionOptions, 'socket' | 'secureContext'> & {
  readonly family?: number;
  readonly allowHalfOpen?: boolean;
  readonly signal?: AbortSignal;
  readonly socket?: unknown;
  /** What our `createSecureContext` returns: its options. */
  readonly secureContext?: Omit<ConnectionOptions, 'secureContext'>;
};

/** One connection. `tls.connect({ socket })` moves it to another socket. */
interface Link {
  readonly id: number;
  readonly host: string;
  owner: Socket;
}

const links = new Map<number, Link>();
let post: Post;
let lastId = 0;

/** Returns the receiver of the main thread's messages. */
export function connectSockets(to: Post): (message: SocketMessage<SocketEvent>) => void {
  post = to;
  return (message) => links.get(message.id)?.owner.receive(message);
}

export class Socket extends Duplex {
  connecting = false;
  bytesRead = 0;
  bytesWritten = 0;
  timeout = 0;
  protected link: Link | null = null;
  /** Writes wait until the connection, and TLS if it is used, is established. */
  protected isReady = false;
  #acknowledged = 0;
  /** Resumes the pending write() or end(). */
  #next: (() => void) | null = null;
  #timer: NodeJS.Timeout | undefined;

  constructor({ allowHalfOpen = false, signal }: Options = {}) {
    super({ allowHalfOpen, ...(signal === undefined ? {} : { signal }) });
  }

  get pending(): boolean {
    return this.link === null || this.connecting;
  }

  get readyState(): string {
    if (this.connecting) return 'opening';
    return this.readable ? (this.writable ? 'open' : 'readOnly') : this.writable ? 'writeOnly' : 'closed';
  }

  connect(...values: unknown[]): this {
    const { options, listener } = argumentsOf(values);
    if (listener !== undefined) this.once('connect', listener);
    if (options.timeout !== undefined) this.setTimeout(options.timeout);
    if (this.link !== null || this.destroyed) throw new Error('a socket connects once; create another one');
    if (typeof options.path === 'string')
      return this.destroy(new Error('Unix sockets are not available; use a host and a port'));
    const host = options.host || 'localhost';
    this.link = { id: ++lastId, host, owner: this };
    this.connecting = true;
    links.set(lastId, this.link);
    this.send({ op: 'connect', host, port: Number(options.port), family: Number(options.family) || 0 });
    return this;
  }

  setTimeout(ms: number, listener?: () => void): this {
    clearTimeout(this.#timer);
    this.timeout = ms;
    // Node would fire a longer timer at once. The sandbox cannot import the gateway's own timers.
    this.#timer = ms > 0 && ms < 2 ** 31 && !this.destroyed ? setTimeout(() => this.emit('timeout'), ms) : undefined;
    return listener === undefined ? this : ms > 0 ? this.once('timeout', listener) : this.off('timeout', listener);
  }

  receive(event: SocketEvent): void {
    this.#timer?.refresh();
    if (event.op === 'data') {
      this.bytesRead += event.data.length;
      this.push(Buffer.from(event.data.buffer));
    } else if (event.op === 'written') this.proceed();
    else if (event.op === 'end') {
      this.push(null);
      // As in Node, a socket without unread data ends even if nothing reads it.
      this.read(0);
    } else if (event.op === 'failed') this.destroy(Object.assign(new Error(event.message), { code: event.code }));
    else if (event.op === 'connected') {
      Object.assign(this, event.addresses, { connecting: false });
      this.established();
      this.emit('connect');
      this.emit('ready');
    }
  }

  override _read(): void {
    const bytes = this.bytesRead - this.#acknowledged;
    if (bytes < socketWindow / 2) return;
    this.#acknowledged = this.bytesRead;
    this.send({ op: 'read', bytes });
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    let rest =
      chunks.length === 1 && chunks[0] !== undefined
        ? chunks[0].chunk
        : Buffer.concat(chunks.map(({ chunk }) => chunk));
    const sendPart = (): void => {
      if (rest.length === 0) return done();
      const data = new Uint8Array(rest.subarray(0, socketWindow));
      rest = rest.subarray(data.length);
      this.bytesWritten += data.length;
      this.#next = sendPart;
      this.send({ op: 'write', data }, [data.buffer]);
    };
    this.whenReady(sendPart);
  }

  override _final(done: () => void): void {
    if (this.link === null) return done();
    this.whenReady(() => {
      this.send({ op: 'end' });
      done();
    });
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearTimeout(this.#timer);
    this.connecting = false;
    if (this.link !== null && links.delete(this.link.id)) this.send({ op: 'destroy' });
    done(error);
  }

  /** Adds the `hadError` argument that Node's sockets pass to listeners of `close`. */
  override emit(name: string | symbol, ...values: unknown[]): boolean {
    return name === 'close' ? super.emit(name, this.errored !== null) : super.emit(name, ...values);
  }

  protected established(): void {
    this.isReady = true;
    this.proceed();
  }

  protected send(command: SocketCommand, transfer?: ArrayBuffer[]): void {
    if (this.link !== null) post({ type: 'socket', id: this.link.id, ...command }, transfer);
  }

  protected whenReady(step: () => void): void {
    if (this.isReady) step();
    else this.#next = step;
  }

  private proceed(): void {
    const next = this.#next;
    this.#next = null;
    next?.();
  }
}

// The main thread sets the options of every connection, and a worker's lifetime does not depend on its sockets.
for (const name of ['setNoDelay', 'setKeepAlive', 'ref', 'unref']) {
  Reflect.set(Socket.prototype, name, function (this: Socket) {
    return this;
  });
}

export class TLSSocket extends Socket {
  readonly encrypted = true;
  authorized = false;
  authorizationError: unknown = null;
  alpnProtocol: Handshake['alpnProtocol'] = null;
  readonly #options: Options;
  #handshake: Handshake | null = null;

  constructor(options: Options) {
    if (options instanceof Duplex) throw new TypeError('use `tls.connect({ socket })` to start TLS on a socket');
    super(options);
    this.#options = { ...options, ...options.secureContext };
  }

  /** Connects, or takes over the connection of the option `socket`. */
  static open(...values: unknown[]): TLSSocket {
    const { options, listener } = argumentsOf(values);
    const secure = new TLSSocket(options);
    if (listener !== undefined) secure.once('secureConnect', listener);
    if (options.socket === undefined) return secure.connect(options);
    // A subclass may read the protected members of its base class, which the compiler only knows for its own type.
    const plain = options.socket instanceof Socket ? (options.socket as TLSSocket) : null;
    if (plain?.link == null || plain.destroyed) throw new TypeError('`socket` must be an open socket of `node:net`');
    const { link, connecting } = plain;
    const addresses = Object.entries(plain).filter(([name]) => /^(?:local|remote)/.test(name));
    Object.assign(secure, Object.fromEntries(addresses), { link, connecting });
    secure.once('close', () => plain.destroy());
    plain.once('error', (error) => secure.destroy(error)).once('close', () => secure.destroy());
    // An empty write completes once the socket is connected and has sent what was written before.
    plain.write('', (error) => {
      if (error) return;
      link.owner = secure;
      secure.connecting = false;
      secure.established();
    });
    return secure;
  }

  getPeerCertificate(): PeerCertificate | null {
    return this.#handshake?.certificate ?? null;
  }

  getProtocol(): string | null {
    return this.#handshake?.protocol ?? null;
  }

  override receive(event: SocketEvent): void {
    if (event.op !== 'secured') return super.receive(event);
    const { authorized, authorizationError, alpnProtocol, certificate } = event.handshake;
    const { servername, host = this.link?.host ?? '', checkServerIdentity, rejectUnauthorized } = this.#options;
    // postMessage() has turned each Buffer into a plain Uint8Array.
    for (const [name, value] of Object.entries(certificate)) {
      if (value instanceof Uint8Array) Reflect.set(certificate, name, Buffer.from(value));
    }
    this.#handshake = event.handshake;
    Object.assign(this, { authorized, authorizationError, alpnProtocol });
    try {
      const fault = authorized ? checkServerIdentity?.(servername || host, certificate) : undefined;
      if (fault && rejectUnauthorized !== false) throw fault;
      if (fault) Object.assign(this, { authorized: false, authorizationError: fault.message });
    } catch (error) {
      return void this.destroy(error instanceof Error ? error : new Error(String(error)));
    }
    super.established();
    this.emit('secureConnect');
  }

  /** TCP is established, so the handshake starts. */
  protected override established(): void {
    const given = this.#options;
    const names = [...tlsOptionNames, 'host' as const].filter((name) => given[name] !== undefined);
    const options = Object.fromEntries(names.map((name) => [name, given[name]]));
    try {
      this.send({
        op: 'secure',
        options: { ...options, checksName: typeof given.checkServerIdentity === 'function' },
      });
    } catch (cause) {
      this.destroy(new TypeError('the options of TLS must be text, numbers or buffers', { cause }));
    }
  }
}

export function connect(...values: unknown[]): Socket {
  return new Socket(argumentsOf(values).options).connect(...values);
}

/** Reads `(options)`, `(path)` and `(port, host, options)`, each with an optional listener. */
function argumentsOf(values: readonly unknown[]): { options: Options; listener: (() => void) | undefined } {
  const [first, host] = values;
  const place = typeof first === 'string' && !/^\d+$/.test(first) ? { path: first } : { port: Number(first) };
  const given = typeof first === 'object' ? {} : { ...place, ...(typeof host === 'string' ? { host } : {}) };
  const listener = values.find((value): value is () => void => typeof value === 'function');
  return { options: { ...given, ...values.find((value) => typeof value === 'object') }, listener };
}
