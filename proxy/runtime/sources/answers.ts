// Answers operators' questions, with a limit on concurrency, each within its own deadline and within the maximum
// message size. The fleet member defines which questions exist.

import { maxAnswerBytes, maxQuestions, type ToOperator, type ToProxy } from '#proxy/common/contract/messages.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { FleetMember } from './source.ts';

type Answer = Extract<ToOperator, { type: 'answer' }>;
type Question = Extract<ToProxy, { type: 'ask' }>;

export class Answers {
  private readonly member: FleetMember | undefined;
  private working = 0;

  constructor(member: FleetMember | undefined) {
    this.member = member;
  }

  /** Never rejects. */
  async answer({ id, question, input, ms }: Question, send: (answer: Answer) => void): Promise<void> {
    const refuse = (error: string): void => send({ type: 'answer', id, value: null, error: error.slice(0, 2048) });
    if (this.member === undefined) return refuse('this proxy does not answer questions');
    if (this.working >= maxQuestions) return refuse(`the proxy is busy with ${maxQuestions} other questions`);
    this.working++;
    try {
      const value = (await this.member.answer(question, input, AbortSignal.timeout(ms))) ?? null;
      const bytes = Buffer.byteLength(JSON.stringify(value));
      if (bytes > maxAnswerBytes) refuse(`the answer has ${bytes} bytes; at most ${maxAnswerBytes} can be sent`);
      else send({ type: 'answer', id, value, error: '' });
    } catch (error) {
      refuse(messageOf(error));
    } finally {
      this.working--;
    }
  }
}
