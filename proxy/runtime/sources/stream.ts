// The client of an operator's push stream: connects, runs the conversation, and reconnects with back-off and full
// jitter when it ends. While no operator responds, the proxy keeps serving what it has, which is not an error.
//
//   connect ─▶ 200 ─▶ conversation ─▶ goodbye or loss ─▶ wait (random up to 100 ms … 10 s) ─▶ connect
//
// TLS is verified only against the given CA. The token is read again for every connection.

import type { ClientHttp2Stream } from 'node:http2';
import { encodeMessage, FramingError, MessageDecoder } from '#proxy/common/contract/framing.ts';
import { maxMessageBytes, streamPath, toProxy } from '#proxy/common/contract/messages.ts';
import { serviceClaimHeader } from '#proxy/common/contract/sidecar.ts';
import { connectHttp2, type Http2Client } from '#proxy/common/process/http2-client.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { lookUp, OperatorAddresses } from './operator-addresses.ts';
import { StreamConversation, type Connection, type ProxySelf } from './stream-conversation.ts';
import type { UnitSink, UnitSource, StreamStatus } from './source.ts';

export interface StreamSourceOptions {
  /** Operators, as `host:port`. All addresses of a name are tried, in a different order by each proxy. */
  readonly addresses: readonly string[];
  /** Name in the operator's certificate. */
  readonly serverName: string;
  /** PEM. Read again for every connection, because a new CA is distributed to proxies first. */
  readonly readCa: () => Promise<string>;
  readonly readToken: () => Promise<string>;
  /** Additional request headers. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly self: ProxySelf;
  readonly log: Log;
  readonly random?: () => number;
  /** Addresses of a name. */
  readonly resolve?: (host: string) => Promise<readonly string[]>;
  readonly times?: StreamTimes;
}

/** Defaults in milliseconds; tests override them. */
export const streamTimes = {
  firstWait: 100,
  maxWait: 10_000,
  /** Applies until the first contact, since an operator that starts with its fleet may be ready at any moment. */
  maxFirstWait: 1_000,
  connect: 5_000,
  ping: 10_000,
  token: 60_000,
};
export type StreamTimes = typeof streamTimes;

export function streamSource(options: StreamSourceOptions): StreamSource {
  return new StreamSource(options);
}

export class StreamSource implements UnitSource {
  private readonly options: Required<StreamSourceOptions>;
  private readonly stopped = new AbortController();
  private conversation: StreamConversation | null = null;
  private running: Promise<void> = Promise.resolve();
  private connected = false;
  /** Called when the proxy gains or loses sync with the connected operator. */
  onStep: (inStep: boolean) => void = () => {};
  private inStep = false;
  private operator = '';
  private attempts = 0;
  private lastError = '';
  /** The last logged failure, so that a repeated one is logged once. */
  private toldError = '';

  constructor(options: StreamSourceOptions) {
    this.options = { headers: {}, random: Math.random, resolve: lookUp, times: streamTimes, ...options };
  }

  start(sink: UnitSink): Promise<void> {
    this.conversation = new StreamConversation(sink, this.options.self, this.options.log);
    this.running = this.run(this.conversation);
    return Promise.resolve();
  }

  status(): StreamStatus {
    const { connected, inStep, operator, attempts, lastError } = this;
    const older = this.conversation?.older ?? { refused: 0, accepted: 0 };
    // Return only the stats: pages show this value, and contents may be secret.
    const { received = 0, resumed = 0, waiting = 0 } = this.conversation?.large ?? {};
    return { connected, inStep, operator, attempts, lastError, older, large: { received, resumed, waiting } };
  }

  report(topic: string, payload: unknown): boolean {
    return this.conversation?.report(topic, payload) ?? false;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.stopped.abort();
    await this.running;
  }

  private async run(conversation: StreamConversation): Promise<void> {
    const { times, random, log } = this.options;
    const { signal } = this.stopped;
    const candidates = new OperatorAddresses(this.options);
    /** Consecutive failures. A session that acknowledged something resets the count. */
    let failures = 0;
    while (!signal.aborted) {
      const address = await candidates.next();
      if (signal.aborted) return;
      this.attempts++;
      const ended = await this.session(conversation, address);
      if (signal.aborted) return;
      failures = ended.useful ? 0 : failures + 1;
      if (ended.reason !== this.toldError || ended.useful) {
        const message =
          this.operator === ''
            ? 'cannot connect to the operator; retrying'
            : 'lost the connection to the operator; still serving';
        log.warn({ operator: address, reason: ended.reason }, message);
      }
      this.lastError = ended.reason;
      this.toldError = ended.reason;
      const maxWait = this.operator === '' ? Math.min(times.maxFirstWait, times.maxWait) : times.maxWait;
      await pause(backOff(failures, { ...times, maxWait }, random), signal);
    }
  }

  private step(inStep: boolean): void {
    this.inStep = inStep;
    this.onStep(inStep);
  }

  /** Runs one connection from start to end. Never rejects. */
  private async session(conversation: StreamConversation, address: string): Promise<Ended> {
    let ca: string;
    let token: string;
    try {
      ca = await this.options.readCa();
      token = firstToken(await this.options.readToken());
    } catch (error) {
      const remedy = 'start the operator, which writes them, or correct --ca-file and --token-file';
      return { reason: `CA or token cannot be read: ${messageOf(error)}; ${remedy}`, useful: false };
    }
    const link = new Link(this.options, { address, ca, token }, this.stopped.signal);
    link.onAcknowledged = () => this.step(true);
    return link.hold(conversation, (connected) => {
      this.connected = connected;
      this.step(false);
      if (!connected) return;
      this.operator = address;
      this.toldError = '';
      this.options.log.info({ operator: address }, 'operator accepted the connection');
    });
  }
}

/** Full jitter: a random delay up to a doubling limit, so that a fleet does not reconnect all at once. */
export function backOff(
  failures: number,
  times: Pick<StreamTimes, 'firstWait' | 'maxWait'>,
  random: () => number,
): number {
  return Math.min(times.maxWait, times.firstWait * 2 ** Math.min(failures, 30)) * random();
}

interface Ended {
  readonly reason: string;
  /** A change was applied and acknowledged, or the operator said goodbye after its welcome. */
  readonly useful: boolean;
}

interface Target {
  readonly address: string;
  readonly ca: string;
  readonly token: string;
}

/** One connection. */
class Link implements Connection {
  onAcknowledged: () => void = () => {};
  private readonly options: Required<StreamSourceOptions>;
  private readonly signal: AbortSignal;
  private readonly client: Http2Client;
  private readonly stream: ClientHttp2Stream;
  private readonly ended = Promise.withResolvers<Ended>();
  private readonly timers = new Set<NodeJS.Timeout>();
  private conversation: StreamConversation | null = null;
  private onConnected: (connected: boolean) => void = () => {};
  private useful = false;
  private welcome = false;
  private token: string;

  constructor(options: Required<StreamSourceOptions>, target: Target, signal: AbortSignal) {
    this.options = options;
    this.signal = signal;
    this.token = target.token;
    const { serverName } = options;
    this.client = connectHttp2(`https://${target.address}`, { ca: target.ca, servername: serverName, settings });
    const { session } = this.client;
    session.on('connect', () => session.setLocalWindowSize(windowBytes));
    session.on('error', (error) => this.end(messageOf(error)));
    session.on('close', () => this.end('connection closed'));
    this.stream = session.request(
      { ...options.headers, ':method': 'POST', ':path': streamPath, authorization: `Bearer ${target.token}` },
      { endStream: false },
    );
  }

  /** Resolves when the connection has ended. */
  async hold(conversation: StreamConversation, onConnected: (connected: boolean) => void): Promise<Ended> {
    this.conversation = conversation;
    this.onConnected = onConnected;
    const stop = (): void => this.end('stopping');
    this.signal.addEventListener('abort', stop, { once: true });
    if (this.signal.aborted) stop();
    const { times } = this.options;
    const timeoutTimer = setTimeout(() => this.end('operator does not answer'), times.connect);
    this.timers.add(timeoutTimer);
    this.stream.on('error', (error) => this.end(messageOf(error)));
    this.stream.on('close', () => this.end('stream closed'));
    this.stream.on('end', () => this.end('operator closed the stream'));
    this.stream.on('response', (headers) => {
      clearTimeout(timeoutTimer);
      if (headers[':status'] !== 200) return this.end(refusalOf(headers[':status'], this.options.headers));
      this.listen(conversation);
    });
    const ended = await this.ended.promise;
    this.signal.removeEventListener('abort', stop);
    return ended;
  }

  send(message: Parameters<Connection['send']>[0]): void {
    if (!this.stream.destroyed && !this.stream.writableEnded) this.stream.write(encodeMessage(message));
  }

  fail(reason: string): void {
    this.end(reason);
  }

  welcomed(): void {
    this.welcome = true;
    this.onConnected(true);
  }

  acknowledged(): void {
    this.useful = true;
    this.onAcknowledged();
  }

  goodbye(reason: string): void {
    if (this.welcome) this.useful = true;
    this.end(`operator said goodbye: ${reason}`);
  }

  private listen(conversation: StreamConversation): void {
    const decoder = new MessageDecoder(toProxy, maxMessageBytes, windowBytes);
    this.stream.on('data', (chunk: Buffer) => {
      try {
        for (const message of decoder.push(chunk)) conversation.receive(message);
      } catch (error) {
        if (!(error instanceof FramingError)) throw error;
        conversation.undecodable(error.message);
      }
    });
    conversation.connected(this);
    this.every(this.options.times.ping, () => this.ping());
    this.every(this.options.times.token, () => void this.refreshToken(conversation));
  }

  /** Detects a dead peer on a connection that still looks open. */
  private ping(): void {
    if (this.client.session.destroyed) return;
    const late = setTimeout(() => this.end('operator does not respond to pings'), this.options.times.ping);
    this.timers.add(late);
    this.client.session.ping(() => {
      clearTimeout(late);
      this.timers.delete(late);
    });
  }

  private async refreshToken(conversation: StreamConversation): Promise<void> {
    try {
      const token = firstToken(await this.options.readToken());
      if (token === this.token) return;
      this.token = token;
      conversation.token(token);
    } catch (error) {
      this.options.log.warn({ err: error }, 'token cannot be read');
    }
  }

  private every(ms: number, run: () => void): void {
    this.timers.add(setInterval(run, ms));
  }

  /** Only the first reason is kept. */
  private end(reason: string): void {
    for (const timer of this.timers) clearTimeout(timer);
    this.timers.clear();
    this.conversation?.disconnected();
    this.conversation = null;
    this.onConnected(false);
    this.ended.resolve({ reason, useful: this.useful });
    if (!this.stream.destroyed) this.stream.end();
    // Give pending writes (a nack) a chance to be sent, then destroy the socket so that it does not linger.
    setImmediate(() => this.client.destroy());
  }
}

/**
 * Also accepts the operator's own token file, which has several lines, with audiences and comments after the tokens.
 */
export function firstToken(text: string): string {
  for (const line of text.split('\n')) {
    const token = (line.split('#')[0] ?? '').trim().split(/\s+/)[0] ?? '';
    if (token !== '') return token;
  }
  throw new Error('the file contains no token');
}

const windowBytes = 4 * 1024 * 1024;
const settings = { enablePush: false, initialWindowSize: windowBytes };

/** When a connection fails, Node wraps the real cause in its own stream error. */
function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { cause } = error;
  if (cause instanceof Error) return messageOf(cause);
  const code = 'code' in error ? String(error.code) : '';
  if (!untrusted.has(code)) return error.message;
  return `the operator's certificate was not issued by the CA of this proxy (${code}); use the operator's ca.pem, or in a cluster the ConfigMap <release>-ca`;
}

const untrusted: ReadonlySet<string> = new Set([
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'CERT_SIGNATURE_FAILURE',
]);

export const refusedSidecar =
  'the operator has refused the token. In a cluster, a ServiceMesh must list the service with the ServiceAccount of this ' +
  'Pod, and the token needs the audience easegress-mesh. Elsewhere, the token file of the operator must allow the service';

function refusalOf(status: number | undefined, sent: Readonly<Record<string, string>>): string {
  if (status !== 401) return `operator answered ${status ?? 'nothing'}`;
  if (serviceClaimHeader in sent) return refusedSidecar;
  return (
    'operator answered 401: it does not know the token; give the proxy one that is in the token file of the operator, ' +
    'or in a cluster one for the audience easegress-push, of a ServiceAccount among its --proxy-service-accounts'
  );
}

function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    signal.addEventListener('abort', done, { once: true });
  });
}
