// Handles other replicas' queries to this replica's proxies. A query is never forwarded to a third replica.

import type { AskFleet, FleetProxy } from '#operator/fleet/publish/ask-fleet.ts';
import type { StreamHandler, StreamSession } from '#operator/fleet/publish/stream-handler.ts';
import type { Outlet } from '#operator/fleet/publish/sessions/session.ts';
import type { IdentityVerifier } from '#operator/fleet/publish/verifier.ts';
import { MessageDecoder } from '#proxy/common/contract/framing.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { maxOpenQuestions, toAsked, type ToAsked, type ToAsker } from './question-messages.ts';

export interface QuestionHandlerDeps {
  readonly askOwn: AskFleet;
  readonly verifier: IdentityVerifier;
  readonly clock: Clock;
}

/** A replica that reads nothing for this long is disconnected, so that answers do not pile up. */
const unreadMs = 5_000;

export function questionHandler(deps: QuestionHandlerDeps): StreamHandler {
  return {
    verifier: deps.verifier,
    paced: false,
    open: ({ validForMs }, outlet) => new QuestionSession(deps, outlet, validForMs),
  };
}

class QuestionSession implements StreamSession {
  over = false;
  private readonly deps: QuestionHandlerDeps;
  private readonly outlet: Outlet<ToAsker>;
  private readonly decoder = new MessageDecoder(toAsked);
  private readonly cancelExpiry: (() => void) | null;
  private cancelUnread: (() => void) | null = null;
  private open = 0;

  constructor(deps: QuestionHandlerDeps, outlet: Outlet<ToAsker>, validForMs: number | null) {
    this.deps = deps;
    this.outlet = outlet;
    this.cancelExpiry = validForMs === null ? null : deps.clock.timer(validForMs, () => this.end());
  }

  take(chunk: Buffer): void {
    for (const message of this.decoder.push(chunk)) void this.answer(message);
  }

  writable(): void {
    this.cancelUnread?.();
    this.cancelUnread = null;
  }

  closed(): void {
    this.over = true;
    this.cancelExpiry?.();
    this.cancelUnread?.();
  }

  end(): void {
    if (this.over) return;
    this.closed();
    this.outlet.close();
  }

  private async answer({ id, question, input }: ToAsked): Promise<void> {
    if (this.open >= maxOpenQuestions) {
      return this.send({ type: 'done', id, error: `it is working on ${maxOpenQuestions} other questions` });
    }
    this.open++;
    const { answers, missing } = await this.deps.askOwn(question, input);
    this.open--;
    for (const answer of answers) this.sendAnswer(id, answer, { value: answer.value, error: '' });
    for (const { proxy, reason } of missing) {
      if (proxy !== null) this.sendAnswer(id, proxy, { value: null, error: reason });
    }
    this.send({ type: 'done', id, error: '' });
  }

  private sendAnswer(id: number, from: FleetProxy, result: { readonly value: unknown; readonly error: string }): void {
    const [name = '', build = ''] = [from.proxy, from.build].map((text) => text.slice(0, 256));
    const proxy = { proxy: name, session: from.session, build, protocol: from.protocol };
    try {
      this.send({ type: 'answer', id, proxy, ...result });
    } catch (error) {
      // A faulty proxy can send an answer that fills a whole message.
      if (!(error instanceof RangeError)) throw error;
      this.send({ type: 'answer', id, proxy, value: null, error: 'its answer is too large' });
    }
  }

  private send(message: ToAsker): void {
    if (this.over || this.outlet.send(message)) return;
    this.cancelUnread ??= this.deps.clock.timer(unreadMs, () => this.end());
  }
}
