// The client of an operator's push stream: connects, runs the conversation, and reconnects with back-off and full
// jitter when it ends. While no operator responds, the proxy keeps serving what it has, which is not an error.
//
//   connect ─▶ 200 ─▶ conversation ─▶ goodbye or loss ─▶ wait (random up to 100 ms … 10 s) ─▶ connect
//
// TLS is verified only against the given CA. The token is read again for every connection.

import { MessageDecoder } from '#proxy/common/contract/framing.ts';
import { maxMessageBytes, streamPath, toProxy } from '#proxy/common/contract/messages.ts';
import { serviceClaimHeader } from '#proxy/common/contract/sidecar.ts';
import { backOff } from '#proxy/common/primitives/back-off.ts';
import { codeOf, messageOf } from '#proxy/common/primitives/errors.ts';
import { pause, systemClock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { PushStream } from '#proxy/common/process/push-client.ts';
import { endThread } from '#proxy/common/process/contain.ts';
import { OperatorAddresses, resolveOperator } from './operator-addresses.ts';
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
  readonly headers?: Readonly<Record<string, string>>;
  /** Called when an operator accepts a connection other than the first. */
  readonly reconnected?: () => void;
  readonly self: ProxySelf;
  readonly log: Log;
  readonly random?: () => number;
  /** Addresses of a name. */
  readonly resolve?: (host: string) => Promise<readonly string[]>;
  readonly times?: Partial<StreamTimes>;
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
  /** How long operators must refuse the token until the refusal counts as permanent. */
  refusal: 30_000,
};
export type StreamTimes = typeof streamTimes;

export class StreamSource implements UnitSource {
  private readonly options: Required<StreamSourceOptions> & { readonly times: StreamTimes };
  private readonly candidates: OperatorAddresses;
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
  private loggedError = '';
  /** When an operator first refused the token; null = none has since the last welcome. */
  private refusedSince: number | null = null;
  private isTokenRefused = false;

  constructor(options: StreamSourceOptions) {
    this.options = {
      headers: {},
      reconnected: () => {},
      random: Math.random,
      resolve: resolveOperator,
      ...options,
      times: { ...streamTimes, ...options.times },
    };
    this.candidates = new OperatorAddresses(this.options);
  }

  start(sink: UnitSink): Promise<void> {
    this.conversation = new StreamConversation(sink, this.options.self, this.options.log);
    this.running = this.run(this.conversation).catch(endThread);
    return Promise.resolve();
  }

  status(): StreamStatus {
    const { connected, inStep, operator, attempts, lastError, isTokenRefused } = this;
    const staleSeconds = Math.ceil((this.conversation?.staleMs ?? 0) / 1000);
    const older = this.conversation?.older ?? { refused: 0, accepted: 0 };
    // Return only the stats: pages show this value, and contents may be secret.
    const { received = 0, resumed = 0, waiting = 0 } = this.conversation?.large ?? {};
    return {
      connected,
      inStep,
      operator,
      attempts,
      lastError,
      staleSeconds,
      isTokenRefused,
      older,
      large: { received, resumed, waiting },
    };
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
    const { candidates } = this;
    /** Consecutive failures. A session that acknowledged something resets the count. */
    let failures = 0;
    while (!signal.aborted) {
      const address = await candidates.next();
      if (signal.aborted) return;
      this.attempts++;
      const ended = await this.session(conversation, address);
      if (signal.aborted) return;
      failures = ended.useful || ended.isAvoided === true ? 0 : failures + 1;
      if (ended.useful) candidates.forgetRound();
      if (ended.reason !== this.loggedError || ended.useful) {
        const message =
          this.operator === ''
            ? 'cannot connect to the operator; retrying'
            : 'lost the connection to the operator; still serving';
        log.warn({ operator: address, reason: ended.reason }, message);
      }
      this.lastError = ended.reason;
      this.loggedError = ended.reason;
      const maxWait = this.operator === '' ? Math.min(times.maxFirstWait, times.maxWait) : times.maxWait;
      await pause(systemClock, reconnectDelay(failures, { ...times, maxWait }, random), signal);
    }
  }

  /** A Pod's token dies with its ServiceAccount, and the kubelet does not replace it until it would have expired. */
  private tokenRefused(): void {
    const { times, log } = this.options;
    this.refusedSince ??= performance.now();
    if (this.isTokenRefused || performance.now() - this.refusedSince < times.refusal) return;
    this.isTokenRefused = true;
    const remedy =
      'if the ServiceAccount was created again, replace this Pod with `kubectl rollout restart`; outside a cluster, correct --token-file';
    log.error({ remedy }, 'the operators keep refusing the token, so the configuration is no longer updated');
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
    if (this.stopped.signal.aborted) return { reason: 'stopping', useful: false };
    return this.converse(conversation, { address, ca, token });
  }

  private converse(conversation: StreamConversation, target: Target): Promise<Ended> {
    const { serverName, headers, times, log } = this.options;
    const { promise, resolve } = Promise.withResolvers<Ended>();
    let useful = false;
    let isAvoided = false;
    let tokenTimer: NodeJS.Timeout | undefined;
    const connection: Connection = {
      send: (message) => void stream.send(message),
      fail: (reason) => stream.end(reason),
      localAddress: () => stream.localAddress,
      avoids: () => (isAvoided = this.candidates.avoids(target.address)),
      welcomed: () => {
        this.refusedSince = null;
        this.isTokenRefused = false;
        this.connected = true;
        this.step(false);
        if (this.operator !== '') this.options.reconnected();
        this.operator = target.address;
        this.loggedError = '';
        log.info({ operator: target.address }, 'operator accepted the connection');
      },
      acknowledged: () => {
        useful = true;
        this.step(true);
      },
      goodbye: (reason) => {
        useful ||= this.connected;
        stream.end(`operator said goodbye: ${reason}`);
      },
    };
    const stream = new PushStream({
      ...target,
      dnsName: this.candidates.nameOf(target.address),
      path: streamPath,
      serverName,
      headers,
      windowBytes,
      decoder: new MessageDecoder(toProxy, maxMessageBytes, windowBytes),
      peer: 'operator',
      explain: (fault) => {
        if (fault === 401) this.tokenRefused();
        return explained(fault, headers);
      },
      times,
      signal: this.stopped.signal,
      opened: () => {
        tokenTimer = setInterval(() => void this.refreshToken(conversation, target), times.token);
        conversation.connected(connection);
      },
      take: (message) => conversation.receive(message),
      undecodable: (reason) => conversation.undecodable(reason),
      ended: (reason) => {
        clearInterval(tokenTimer);
        conversation.disconnected();
        this.connected = false;
        this.step(false);
        resolve({ reason, useful, isAvoided });
      },
    });
    return promise;
  }

  private async refreshToken(conversation: StreamConversation, target: Target): Promise<void> {
    try {
      const token = firstToken(await this.options.readToken());
      if (token === target.token) return;
      target.token = token;
      conversation.token(token);
    } catch (error) {
      this.options.log.warn({ err: error }, 'token cannot be read');
    }
  }
}

/** Full jitter: a random delay up to a doubling limit, so that a fleet does not reconnect all at once. */
export function reconnectDelay(
  failures: number,
  times: Pick<StreamTimes, 'firstWait' | 'maxWait'>,
  random: () => number,
): number {
  return backOff(times.firstWait, times.maxWait, failures) * random();
}

interface Ended {
  readonly reason: string;
  /** A change was applied and acknowledged, or the operator said goodbye after its welcome. */
  readonly useful: boolean;
  /** The proxy has skipped a replica that is in trouble, and tries the next one without delay. */
  readonly isAvoided?: boolean;
}

interface Target {
  readonly address: string;
  readonly ca: string;
  token: string;
}

/** Also accepts the operator's own token file, whose lines have audiences and comments after the tokens. */
export function firstToken(text: string): string {
  for (const line of text.split('\n')) {
    const token = (line.split('#')[0] ?? '').trim().split(/\s+/)[0] ?? '';
    if (token !== '') return token;
  }
  throw new Error('the file contains no token');
}

const windowBytes = 4 * 1024 * 1024;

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

function explained(fault: number | Error, sent: Readonly<Record<string, string>>): string | undefined {
  if (untrusted.has(codeOf(fault))) {
    return `the operator's certificate was not issued by the CA of this proxy (${codeOf(fault)}); use the operator's ca.pem, or in a cluster the ConfigMap <release>-ca`;
  }
  if (fault !== 401) return undefined;
  if (serviceClaimHeader in sent) return refusedSidecar;
  return (
    'operator answered 401: it does not know the token; give the proxy one that is in the token file of the operator, ' +
    'or in a cluster one for the audience easegress-push, of a ServiceAccount among its --proxy-service-accounts'
  );
}
