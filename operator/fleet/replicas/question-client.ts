// Queries the proxies of the other replicas. It connects to a replica on the first query and disconnects after an idle
// period. The protocol is in question-messages.ts.

import { hostOf, readHolder } from '#operator/kubernetes/election/holder.ts';
import type { ReadyReplica } from '#operator/kubernetes/election/live-replicas.ts';
import {
  failedAt,
  fleetAnswerMs,
  joinAnswers,
  type AskFleet,
  type FleetAnswers,
} from '#operator/fleet/publish/ask-fleet.ts';
import { MessageDecoder } from '#proxy/common/contract/framing.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { PushStream } from '#proxy/common/process/push-client.ts';
import { questionPath, toAsker, type ToAsked, type ToAsker } from './question-messages.ts';

export interface QuestionClientOptions {
  /** This process's identity. Its port is also the fallback for a replica whose port is unknown. */
  readonly identity: string;
  /** Includes this replica. */
  readonly readyReplicas: () => Promise<readonly ReadyReplica[]>;
  /** PEM. */
  readonly readCa: () => string;
  readonly readToken: () => Promise<string>;
  readonly clock: Clock;
}

const answerMs = fleetAnswerMs + 1_000;
const idleMs = 30_000;
const listAgeMs = 5_000;
const listWaitMs = 500;

export class QuestionClient implements Disposable {
  private readonly options: QuestionClientOptions;
  private readonly links = new Map<string, QuestionLink>();
  /** The last list is reused while the API server is unreachable. Null until there is one. */
  private replicas: readonly string[] | null = null;
  private listError = 'the API server did not answer in time';
  private listedAt = -Infinity;
  private listing: Promise<void> | null = null;
  private disposed = false;

  constructor(options: QuestionClientOptions) {
    this.options = options;
  }

  readonly ask: AskFleet = async (question, input) => {
    await this.refreshReplicas();
    if (this.replicas === null)
      return unanswered('the rest of the fleet', `cannot list the operators: ${this.listError}`);
    return joinAnswers(await Promise.all(this.replicas.map((address) => this.askReplica(address, question, input))));
  };

  [Symbol.dispose](): void {
    this.disposed = true;
    for (const link of this.links.values()) link.end('this replica is shutting down');
  }

  private refreshReplicas(): Promise<void> {
    const { clock } = this.options;
    if (this.listing === null && clock.now() - this.listedAt < listAgeMs) return Promise.resolve();
    this.listing ??= this.list().finally(() => {
      this.listedAt = clock.now();
      this.listing = null;
    });
    const { promise: late, resolve } = Promise.withResolvers<void>();
    const cancel = clock.timer(this.replicas === null ? fleetAnswerMs : listWaitMs, resolve);
    return Promise.race([this.listing, late]).finally(cancel);
  }

  private async list(): Promise<void> {
    const address = readHolder(this.options.identity)?.address ?? '';
    const own = hostOf(address);
    const ownPort = address.slice(address.lastIndexOf(':') + 1);
    try {
      // Without its own address, a replica cannot distinguish itself from the others.
      const live = own === '' ? [] : await this.options.readyReplicas();
      this.replicas = live
        // A dual-stack Service lists each replica twice.
        .filter(({ host }) => host !== own && host.includes(':') === own.includes(':'))
        .map(({ host, port }) => joinHostPort(host, port ?? ownPort));
    } catch (error) {
      this.listError = messageOf(error);
    }
  }

  private async askReplica(address: string, question: string, input: unknown): Promise<FleetAnswers> {
    try {
      const token = this.links.has(address) ? '' : (await this.options.readToken()).trim();
      if (this.disposed) throw new Error('this replica is shutting down');
      const ended = (): void => void this.links.delete(address);
      const link = this.links.get(address) ?? new QuestionLink(this.options, { address, token, ended });
      this.links.set(address, link);
      return await link.ask(question, input);
    } catch (error) {
      return unanswered(replicaAt(address), messageOf(error));
    }
  }
}

interface LinkTarget {
  readonly address: string;
  readonly token: string;
  readonly ended: () => void;
}

interface OpenQuestion {
  readonly parts: FleetAnswers[];
  /** `error` is '' if all proxies of the replica are in `parts`. */
  readonly finish: (error: string) => void;
}

class QuestionLink {
  private readonly clock: Clock;
  private readonly target: LinkTarget;
  private readonly stream: PushStream<ToAsker>;
  private readonly open = new Map<number, OpenQuestion>();
  private cancelIdle: (() => void) | null = null;
  private lastId = 0;

  constructor({ readCa, clock }: QuestionClientOptions, target: LinkTarget) {
    this.clock = clock;
    this.target = target;
    this.stream = new PushStream({
      ...target,
      path: questionPath,
      ca: readCa(),
      windowBytes: 1024 * 1024,
      decoder: new MessageDecoder(toAsker),
      peer: 'it',
      take: (message) => this.take(message),
      ended: (reason) => {
        this.cancelIdle?.();
        target.ended();
        for (const { finish } of this.open.values()) finish(reason);
      },
    });
  }

  ask(question: string, input: unknown): Promise<FleetAnswers> {
    const id = ++this.lastId;
    const message: ToAsked = { type: 'ask', id, question, input: input ?? null };
    this.cancelIdle?.();
    this.cancelIdle = this.clock.timer(idleMs, () => this.end('the connection was idle'));
    this.stream.send(message);
    const { promise, resolve } = Promise.withResolvers<FleetAnswers>();
    // A replica always responds within its proxies' timeout. Silence means that the connection is dead.
    const cancel = this.clock.timer(answerMs, () => this.end(`it did not answer within ${answerMs} ms`));
    const parts: FleetAnswers[] = [];
    const finish = (error: string): void => {
      cancel();
      this.open.delete(id);
      if (error !== '') parts.push(unanswered(replicaAt(this.target.address), error));
      resolve(joinAnswers(parts));
    };
    this.open.set(id, { parts, finish });
    return promise;
  }

  end(reason: string): void {
    this.stream.end(reason);
  }

  private take(message: ToAsker): void {
    const question = this.open.get(message.id);
    if (question === undefined) return;
    if (message.type === 'done') return question.finish(message.error);
    const { value, error } = message;
    const proxy = { ...message.proxy, replica: this.target.address };
    question.parts.push(error === '' ? { answers: [{ ...proxy, value }], missing: [] } : failedAt(proxy, error));
  }
}

function unanswered(who: string, reason: string): FleetAnswers {
  return { answers: [], missing: [{ who, reason, proxy: null }] };
}

function replicaAt(address: string): string {
  return `the operator replica at ${address}`;
}
