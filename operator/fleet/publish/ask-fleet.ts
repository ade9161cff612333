// Sends a question to every proxy of the fleet and reports which did not answer. Data is collected only on demand.
// Callers with the same question and input share one result for a second, so questions with side effects use `askSome`.
//
//   askFleet ─┬─▶ proxies of this replica
//             └─▶ other replicas (operator/fleet/replicas/question-client.ts) ─▶ their proxies

import type { z } from 'zod';
import { maxQuestions, protocolVersion } from '#proxy/common/contract/messages.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { departuresQuestion } from './sessions/departures.ts';
import type { Session } from './sessions/session.ts';
import type { Sessions } from './sessions/sessions.ts';
import { callsQuestion, reportedCalls } from './sessions/sidecar-calls.ts';
import { countSidecars, sidecarsQuestion } from './sessions/sidecar-counts.ts';

export interface FleetProxy {
  /** The proxy's self-reported name; in a cluster, its Pod name. */
  readonly proxy: string;
  /** Unique in the fleet. Changes when the proxy reconnects. */
  readonly session: string;
  /** Address of the operator replica that the proxy is connected to. Empty for this replica. */
  readonly replica: string;
  readonly build: string;
  /** Version of the push protocol, such as `1.14`. */
  readonly protocol: string;
}

export interface FleetAnswer<T = unknown> extends FleetProxy {
  readonly value: T;
}

export interface MissingAnswer {
  /** Human-readable: `proxy NAME` or `the operator replica at ADDRESS`. */
  readonly who: string;
  readonly reason: string;
  /** Null if a replica did not answer, so its proxies are unknown. */
  readonly proxy: FleetProxy | null;
}

export interface FleetAnswers<T = unknown> {
  readonly answers: readonly FleetAnswer<T>[];
  readonly missing: readonly MissingAnswer[];
}

/** Never rejects. Callers that share a result get the same object and must not change it. Values are unvalidated JSON. */
export type AskFleet = (question: string, input: unknown) => Promise<FleetAnswers>;

/** The timeout for a proxy's answer. It is generous, because users query most when proxies are overloaded. */
export const fleetAnswerMs = 5_000;
/** A proxy that has timed out gets a shorter timeout for a while, so that it cannot stall every page. */
const hanging = { answerMs: 1_000, forMs: 30_000 };
const shareMs = 1_000;
/** Maximum number of distinct questions that are in flight or shared. */
export const maxShared = 1_024;
/** Leaves room for purges, which a proxy counts against the same limit. */
export const maxPerProxy = maxQuestions - 4;

/** The sender of an answer that this replica gives itself. */
const thisReplica: FleetProxy = { proxy: 'operator', session: '', replica: '', build: '', protocol: '' };

interface Lane {
  running: number;
  /** When the shorter timeout stops applying. */
  hangsUntil: number;
  readonly waiting: Set<() => void>;
}

export class FleetQuestions {
  readonly counts = { asked: 0, shared: 0, refused: 0, incomplete: 0 };
  /** Asks the proxies of the other replicas. Null if there are none. */
  others: AskFleet | null = null;
  private readonly sessions: Pick<Sessions, 'opened' | 'departures'>;
  private readonly clock: Clock;
  private readonly shared = new Map<string, Promise<FleetAnswers>>();
  private readonly lanes = new WeakMap<Session, Lane>();

  constructor(sessions: Pick<Sessions, 'opened' | 'departures'>, clock: Clock) {
    this.sessions = sessions;
    this.clock = clock;
  }

  readonly askFleet: AskFleet = (question, input) => {
    const key = JSON.stringify([question, input]);
    const known = this.shared.get(key);
    if (known !== undefined) {
      this.counts.shared++;
      return known;
    }
    if (this.shared.size >= maxShared) {
      this.counts.refused++;
      const reason = `the operator is working on ${maxShared} other questions; try again`;
      return Promise.resolve({ answers: [], missing: [{ who: 'the fleet', reason, proxy: null }] });
    }
    const result = this.askAll(question, input);
    this.shared.set(key, result);
    void result.then(() => this.clock.timer(shareMs, () => this.shared.delete(key)));
    return result;
  };

  /** Asks only the proxies of this replica, and shares nothing. */
  readonly askOwn: AskFleet = async (question, input) => {
    const value = this.ownAnswer(question);
    if (value !== null) return { answers: [{ ...thisReplica, value }], missing: [] };
    return joinAnswers(
      await Promise.all(this.sessions.opened().map((session) => this.askOne(session, question, input))),
    );
  };

  /**
   * For questions with side effects: shares no results, and asks only the chosen proxies of this replica. If a chosen
   * proxy belongs to another replica, all proxies of the other replicas are asked, so the input must identify the
   * target.
   */
  async askSome(chosen: readonly FleetProxy[], question: string, input: unknown): Promise<FleetAnswers> {
    const own = this.sessions.opened().filter(({ id }) => chosen.some(({ session }) => session === id));
    const asked = own.map((session) => this.askOne(session, question, input));
    if (this.others !== null && chosen.some(({ replica }) => replica !== '')) asked.push(this.others(question, input));
    return joinAnswers(await Promise.all(asked));
  }

  /** Returns null unless a replica answers this question itself. */
  private ownAnswer(question: string): unknown {
    if (question === sidecarsQuestion) return countSidecars(this.sessions.opened('sidecars'));
    if (question === callsQuestion) return reportedCalls(this.sessions.opened('sidecars'));
    return question === departuresQuestion ? this.sessions.departures.list() : null;
  }

  private async askAll(question: string, input: unknown): Promise<FleetAnswers> {
    this.counts.asked++;
    const asks = this.others === null ? [this.askOwn] : [this.askOwn, this.others];
    const result = joinAnswers(await Promise.all(asks.map((ask) => ask(question, input))));
    if (result.missing.length > 0) this.counts.incomplete++;
    return result;
  }

  private async askOne(session: Session, question: string, input: unknown): Promise<FleetAnswers> {
    const { id, identity, build, minor } = session;
    const protocol = `${protocolVersion.major}.${minor}`;
    const proxy = { proxy: session.proxy || identity.name, session: id, replica: '', build, protocol };
    const lane = this.lanes.get(session) ?? { running: 0, hangsUntil: -Infinity, waiting: new Set() };
    this.lanes.set(session, lane);
    const limit = this.clock.now() < lane.hangsUntil ? hanging.answerMs : fleetAnswerMs;
    const deadline = this.clock.now() + limit;
    const { late } = session.questions;
    if (!(await this.enter(lane, limit))) return failedAt(proxy, 'the proxy is busy with other questions');
    try {
      const value = await session.questions.ask(question, input, Math.max(1, Math.ceil(deadline - this.clock.now())));
      lane.hangsUntil = -Infinity;
      return { answers: [{ ...proxy, value }], missing: [] };
    } catch (error) {
      if (limit === fleetAnswerMs && session.questions.late > late) lane.hangsUntil = this.clock.now() + hanging.forMs;
      return failedAt(proxy, messageOf(error));
    } finally {
      // The slot passes directly to the next waiter.
      const [next] = lane.waiting;
      if (next === undefined) lane.running--;
      else next();
    }
  }

  /** Resolves with false if the proxy has no free slot before the timeout. */
  private enter(lane: Lane, limit: number): Promise<boolean> {
    if (lane.running < maxPerProxy) {
      lane.running++;
      return Promise.resolve(true);
    }
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const settle = (entered: boolean): void => {
      cancel();
      lane.waiting.delete(admit);
      resolve(entered);
    };
    const admit = (): void => settle(true);
    const cancel = this.clock.timer(limit, () => settle(false));
    lane.waiting.add(admit);
    return promise;
  }
}

/** Validates the values. A proxy whose answer does not fit the schema counts as missing. */
export function readAnswers<T>({ answers, missing }: FleetAnswers, schema: z.ZodType<T>): FleetAnswers<T> {
  const read = answers.map(({ value, ...proxy }): FleetAnswers<T> => {
    const parsed = schema.safeParse(value);
    if (parsed.success) return { answers: [{ ...proxy, value: parsed.data }], missing: [] };
    return failedAt(proxy, 'its answer cannot be read; run the same version as the operator');
  });
  return joinAnswers([...read, { answers: [], missing }]);
}

export function joinAnswers<T>(parts: readonly FleetAnswers<T>[]): FleetAnswers<T> {
  return { answers: parts.flatMap(({ answers }) => answers), missing: parts.flatMap(({ missing }) => missing) };
}

export function failedAt(proxy: FleetProxy, reason: string): FleetAnswers<never> {
  return { answers: [], missing: [{ who: `proxy ${proxy.proxy}`, reason: reason.slice(0, 500), proxy }] };
}
