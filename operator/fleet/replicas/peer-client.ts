// Reports to the Lease holder over one stream to the address in its identity. Reconnects when the stream ends or the
// holder changes. Nothing is reported while this replica leads or there is no leader.
//
//   holder ─▶ connect ─▶ 200 ─▶ hello ─▶ what the report owes … ─▶ loss ─▶ wait (up to 5 s) ─▶ connect

import type { ClientHttp2Stream } from 'node:http2';
import { readHolder } from '#operator/kubernetes/election/holder.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { encodeMessage } from '#proxy/common/contract/framing.ts';
import { operatorName } from '#proxy/common/contract/messages.ts';
import { connectHttp2, type Http2Client } from '#proxy/common/process/http2-client.ts';
import type { Log } from '#proxy/common/process/log.ts';
import {
  fleetSince,
  peerPath,
  peerProtocol,
  toReplica,
  type FleetMessage,
  type ToLeader,
  type ToReplica,
} from './messages.ts';
import type { FleetReport } from './report.ts';
import { readMessages } from './read-messages.ts';

export interface PeerClientOptions {
  /** This process's identity. */
  readonly identity: string;
  readonly build: string;
  readonly report: FleetReport;
  /** Receives the leader's merged result of all proxies' reports. */
  readonly heard: (message: FleetMessage) => void;
  /** PEM. */
  readonly readCa: () => string;
  readonly readToken: () => Promise<string>;
  readonly clock: Clock;
  readonly random: () => number;
  readonly log: Log;
}

/** Milliseconds. */
const firstWaitMs = 100;
const maxWaitMs = 5_000;
const answerMs = 5_000;
const pingMs = 10_000;
/** Changes within this interval are reported together. */
const gatherMs = 20;

export class PeerClient implements AsyncDisposable {
  readonly counts = { connections: 0, failures: 0, bytesOut: 0 };
  /** Address of the connected leader; `` = not connected. */
  connected = '';
  private readonly options: PeerClientOptions;
  private readonly ended = new AbortController();
  private holder = '';
  private link: PeerLink | null = null;
  private failures = 0;
  private cancelWait: (() => void) | null = null;
  private toldFailure = '';

  constructor(options: PeerClientOptions) {
    this.options = options;
  }

  /** Call when the Lease holder changes. */
  follow(holder: string): void {
    if (holder === this.holder) return;
    this.holder = holder;
    this.failures = 0;
    this.link?.end('another replica leads');
    this.tryLater(0);
  }

  /** Call when the report has changed. */
  poke(): void {
    this.link?.poke();
  }

  /** Lossy. */
  tellFleet(message: FleetMessage): void {
    this.link?.tellFleet(message);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.ended.abort();
    this.cancelWait?.();
    this.link?.sayBye();
    await this.link?.over;
  }

  private tryLater(ms: number): void {
    this.cancelWait?.();
    this.cancelWait = this.options.clock.timer(ms, () => {
      this.cancelWait = null;
      void this.connect();
    });
  }

  private async connect(): Promise<void> {
    const { identity, log } = this.options;
    const { holder } = this;
    const address = readHolder(holder)?.address ?? '';
    if (this.ended.signal.aborted || this.link !== null || holder === identity || address === '') return;
    this.counts.connections++;
    let reason: string;
    try {
      const token = (await this.options.readToken()).trim();
      if (this.holder !== holder || this.ended.signal.aborted) return;
      this.link = new PeerLink(this.options, address, token, this.counts);
      this.link.onAccepted = () => {
        this.connected = address;
        this.failures = 0;
        this.toldFailure = '';
        log.info({ leader: address }, 'reports to the leader');
      };
      reason = await this.link.over;
    } catch (error) {
      reason = error instanceof Error ? error.message : String(error);
    }
    this.link = null;
    this.connected = '';
    if (this.ended.signal.aborted) return;
    if (this.holder !== holder) return this.tryLater(0);
    this.counts.failures++;
    this.failures++;
    if (reason !== this.toldFailure) log.warn({ leader: address, reason }, 'cannot report our proxies to the leader');
    this.toldFailure = reason;
    const maxDelayMs = Math.min(maxWaitMs, firstWaitMs * 2 ** Math.min(this.failures, 20));
    this.tryLater(maxDelayMs * this.options.random());
  }
}

/** One connection. */
class PeerLink {
  /** Resolves with the reason. */
  readonly over: Promise<string>;
  onAccepted: () => void = () => undefined;
  private readonly options: PeerClientOptions;
  private readonly counts: { bytesOut: number };
  private readonly client: Http2Client;
  private readonly stream: ClientHttp2Stream;
  private readonly ended = Promise.withResolvers<string>();
  private readonly timers = new Map<'answer' | 'ping' | 'late' | 'gather', () => void>();
  private state: 'waiting' | 'open' | 'full' | 'over' = 'waiting';
  /** The leader's minor protocol version. An older leader does not send it. */
  private minor = 0;

  constructor(options: PeerClientOptions, address: string, token: string, counts: { bytesOut: number }) {
    this.options = options;
    this.counts = counts;
    this.over = this.ended.promise;
    this.client = connectHttp2(`https://${address}`, {
      ca: options.readCa(),
      servername: operatorName,
      settings: { enablePush: false },
    });
    const { session } = this.client;
    session.on('error', (error) => this.end(error.message));
    session.on('close', () => this.end('the connection was closed'));
    const headers = { ':method': 'POST', ':path': peerPath, authorization: `Bearer ${token}` };
    this.stream = session.request(headers, { endStream: false });
    this.timer('answer', answerMs, () => this.end('no answer'));
    this.stream.on('error', (error) => this.end(error.message));
    this.stream.on('close', () => this.end('the stream was closed'));
    this.stream.on('end', () => this.end('the leader ended the stream'));
    this.stream.on('response', (answer) => this.answered(answer[':status'] ?? 0));
    this.stream.on('drain', () => this.writable());
    readMessages(this.stream, toReplica, {
      take: (message) => this.take(message),
      invalid: (reason) => this.end(reason),
    });
  }

  poke(): void {
    if (this.state === 'open' && !this.timers.has('gather')) this.timer('gather', gatherMs, () => this.pump());
  }

  tellFleet(message: FleetMessage): void {
    if (this.state === 'open' && this.minor >= fleetSince) this.send(message);
  }

  sayBye(): void {
    if (this.state === 'open' || this.state === 'full') this.send({ type: 'bye' });
    this.end('this replica is shutting down');
  }

  end(reason: string): void {
    if (this.state === 'over') return;
    this.state = 'over';
    for (const cancel of this.timers.values()) cancel();
    this.timers.clear();
    this.options.report.stop();
    if (!this.stream.destroyed) this.stream.end();
    // Let pending writes flush first.
    setImmediate(() => this.client.destroy());
    this.ended.resolve(reason);
  }

  private take(message: ToReplica): void {
    if (message.type === 'welcome') this.minor = message.protocol.minor;
    else this.options.heard(message);
  }

  private answered(status: number): void {
    if (this.state !== 'waiting') return;
    if (status !== 200) return this.end(`the leader answered ${status}`);
    this.timer('answer', 0, null);
    this.state = 'open';
    const { identity, build, report } = this.options;
    this.onAccepted();
    this.send({ type: 'hello', protocol: peerProtocol, build, identity });
    report.start();
    this.ping();
    this.pump();
  }

  private writable(): void {
    if (this.state !== 'full') return;
    this.state = 'open';
    this.pump();
  }

  private pump(): void {
    const { report } = this.options;
    while (this.state === 'open') {
      const message = report.next();
      if (message === null) return;
      this.send(message);
    }
  }

  private send(message: ToLeader): void {
    const bytes = encodeMessage(message);
    this.counts.bytesOut += bytes.length;
    if (!this.stream.write(bytes) && this.state === 'open') this.state = 'full';
  }

  /** Detects a dead leader even though the connection looks open. */
  private ping(): void {
    this.timer('ping', pingMs, () => {
      this.timer('late', pingMs, () => this.end('the leader does not answer'));
      this.client.session.ping(() => {
        this.timer('late', 0, null);
        if (this.state !== 'over') this.ping();
      });
    });
  }

  /** Replaces the timer of that name; null only cancels it. */
  private timer(name: 'answer' | 'ping' | 'late' | 'gather', ms: number, run: (() => void) | null): void {
    this.timers.get(name)?.();
    this.timers.delete(name);
    if (run === null) return;
    const due = (): void => {
      this.timers.delete(name);
      run();
    };
    this.timers.set(name, this.options.clock.timer(ms, due));
  }
}
