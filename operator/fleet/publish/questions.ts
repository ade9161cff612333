// Questions to one proxy, each with a timeout. A question is rejected if the proxy does not answer or disconnects.

import { maxQuestions, type ToOperator, type ToProxy } from '#proxy/common/contract/messages.ts';
import type { Clock } from '#proxy/common/process/clock.ts';

interface Waiting {
  readonly resolve: (value: unknown) => void;
  readonly reject: (reason: Error) => void;
  readonly cancel: () => void;
}

export interface QuestionsDeps {
  readonly clock: Clock;
  readonly send: (message: ToProxy) => void;
}

export class Questions {
  asked = 0;
  /** Questions not sent because too many were pending. */
  refused = 0;
  /** Questions that timed out. */
  late = 0;
  private readonly deps: QuestionsDeps;
  private readonly waiting = new Map<number, Waiting>();
  private last = 0;

  constructor(deps: QuestionsDeps) {
    this.deps = deps;
  }

  /** Resolves with unvalidated JSON. */
  ask(question: string, input: unknown, ms: number): Promise<unknown> {
    const { clock, send } = this.deps;
    if (this.waiting.size >= maxQuestions) {
      this.refused++;
      return Promise.reject(new Error(`the proxy has not answered ${maxQuestions} earlier questions yet`));
    }
    this.asked++;
    const id = ++this.last;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const cancel = clock.timer(ms, () => {
      this.waiting.delete(id);
      this.late++;
      reject(new Error(`the proxy did not answer within ${ms} ms`));
    });
    this.waiting.set(id, { resolve, reject, cancel });
    send({ type: 'ask', id, question, input: input ?? null, ms });
    return promise;
  }

  /** A late answer is ignored. */
  take({ id, value, error }: Extract<ToOperator, { type: 'answer' }>): void {
    const waiting = this.waiting.get(id);
    if (waiting === undefined) return;
    this.waiting.delete(id);
    waiting.cancel();
    if (error === '') waiting.resolve(value);
    else waiting.reject(new Error(error));
  }

  /** Called when the proxy has disconnected. */
  end(): void {
    for (const { cancel, reject } of this.waiting.values()) {
      cancel();
      reject(new Error('the connection to the proxy ended'));
    }
    this.waiting.clear();
  }
}
