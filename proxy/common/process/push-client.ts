// The client of an operator's push port: one authenticated stream of messages on a connection of its own. Proxies,
// sidecars and other replicas use it. It does not reconnect, because each caller has its own rules for that.

import type { ClientHttp2Stream } from 'node:http2';
import { containBug } from './contain.ts';
import { encodeMessage, FramingError, type MessageDecoder } from '../contract/framing.ts';
import { operatorName } from '../contract/messages.ts';
import { messageOf, rootCause } from '../primitives/errors.ts';
import { type Clock, systemClock } from './clock.ts';
import { connectHttp2, type Http2Client } from './http2-client.ts';
import { canonicalOrOriginal } from '../primitives/crypto/pem.ts';
import { whenMoved } from './dns/moved-names.ts';

export interface PushStreamOptions<T> {
  /** `host:port`. */
  readonly address: string;
  /** The name that `address` came from. The stream ends when the name cache sees that name move. */
  readonly dnsName?: string | undefined;
  readonly path: string;
  /** PEM. No other CA is trusted. */
  readonly ca: string;
  readonly serverName?: string;
  readonly token: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly windowBytes?: number;
  readonly decoder: MessageDecoder<T>;
  /** The name of the server in error messages. */
  readonly peer: string;
  /** Returns a more specific message for an HTTP status or an error, or undefined to use the default message. */
  readonly explain?: (fault: number | Error) => string | undefined;
  /** The timeout for the response head, and the interval and timeout of pings. Without them the caller must time out. */
  readonly times?: { readonly connect: number; readonly ping: number };
  readonly clock?: Clock;
  readonly signal?: AbortSignal;
  readonly opened?: () => void;
  readonly take: (message: T) => void;
  /** Called for a message that cannot be decoded, and must end the stream. By default, the stream is just ended. */
  readonly undecodable?: (reason: string) => void;
  readonly sent?: (bytes: number) => void;
  readonly drained?: () => void;
  /** Called once. */
  readonly ended: (reason: string) => void;
}

export class PushStream<T> {
  private readonly options: PushStreamOptions<T>;
  private readonly client: Http2Client;
  private readonly stream: ClientHttp2Stream;
  private cancelTimer: (() => void) | null = null;
  private isOver = false;

  constructor(options: PushStreamOptions<T>) {
    const { address, path, ca, serverName = operatorName, token, windowBytes, peer, times, dnsName } = options;
    this.options = options;
    const settings = { enablePush: false, ...(windowBytes !== undefined && { initialWindowSize: windowBytes }) };
    this.client = connectHttp2(`https://${address}`, {
      // For an empty text, Node would trust the default CAs.
      ca: canonicalOrOriginal(ca, 'ca') || [],
      servername: serverName,
      settings,
    });
    const { session } = this.client;
    if (windowBytes !== undefined) session.on('connect', () => session.setLocalWindowSize(windowBytes));
    if (dnsName !== undefined) {
      const end = (): void => this.end(`${dnsName} has moved to another address`);
      session.on('connect', (_, socket) => whenMoved(socket, { host: dnsName, port: socket.remotePort ?? 0 }, end));
    }
    session.on('error', (error) => this.fail(error)).on('close', () => this.end('connection closed'));
    const headers = { ...options.headers, ':method': 'POST', ':path': path, authorization: `Bearer ${token}` };
    this.stream = session.request(headers, { endStream: false });
    this.stream.on('error', (error) => this.fail(error)).on('close', () => this.end('stream closed'));
    this.stream.on('end', () => this.end(`${peer} closed the stream`));
    this.stream.on('response', (answer) => this.answered(answer[':status'] ?? 0));
    this.stream.on('data', (chunk: Buffer) => this.read(chunk)).on('drain', () => options.drained?.());
    if (times !== undefined) this.after(times.connect, () => this.end(`${peer} does not answer`));
    options.signal?.addEventListener('abort', this.stop);
  }

  /** The local IP address of the connection, or `` while there is no connection. */
  get localAddress(): string {
    const { session } = this.client;
    return session.destroyed ? '' : (session.socket.localAddress ?? '');
  }

  /** Returns false if the caller should wait for `drained`. */
  send(message: Parameters<typeof encodeMessage>[0]): boolean {
    if (this.stream.destroyed || this.stream.writableEnded) return false;
    const bytes = encodeMessage(message);
    this.options.sent?.(bytes.length);
    return this.stream.write(bytes);
  }

  /** Ends the stream. If it is called several times, the first reason is reported. */
  end(reason: string): void {
    if (this.isOver) return;
    this.isOver = true;
    this.cancelTimer?.();
    this.options.signal?.removeEventListener('abort', this.stop);
    this.options.ended(reason);
    if (!this.stream.destroyed) this.stream.end();
    // Lets pending writes, such as a nack, leave first.
    setImmediate(() => this.client.destroy());
  }

  private readonly stop = (): void => this.end('stopping');

  private fail(error: unknown): void {
    const cause = rootCause(error);
    this.end((cause instanceof Error ? this.options.explain?.(cause) : undefined) ?? messageOf(cause));
  }

  private answered(status: number): void {
    const { peer, explain, times, opened } = this.options;
    if (this.isOver) return;
    if (status !== 200) return this.end(explain?.(status) ?? `${peer} answered ${status}`);
    if (times !== undefined) this.pingAfter(times.ping);
    opened?.();
  }

  private read(chunk: Buffer): void {
    const { decoder, take, undecodable = (reason) => this.end(reason) } = this.options;
    try {
      for (const message of this.isOver ? [] : decoder.push(chunk)) if (!this.isOver) take(message);
    } catch (error) {
      if (error instanceof FramingError) return undecodable(error.message);
      containBug({ work: 'connection', peer: this.options.peer }, error);
      this.end('internal error');
    }
  }

  /** Detects a dead peer on a connection that still looks open. */
  private pingAfter(ms: number): void {
    this.after(ms, () => {
      this.after(ms, () => this.end(`${this.options.peer} does not respond to pings`));
      if (!this.client.session.destroyed) this.client.session.ping(() => this.pingAfter(ms));
    });
  }

  /** Replaces the running timer. */
  private after(ms: number, run: () => void): void {
    this.cancelTimer?.();
    if (!this.isOver) this.cancelTimer = (this.options.clock ?? systemClock).timer(ms, run);
  }
}
