import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { FakeSink } from '#test/support/harness/fake-sink.ts';
import { sourceFor, startPushOperator } from '#test/support/gateway/push-operator.ts';
import { maxAnswerBytes, maxQuestions, type ToProxy } from '#proxy/common/contract/messages.ts';
import { Fleet } from '#proxy/runtime/main/fleet/fleet.ts';
import { Questions } from './questions.ts';

class Member extends FakeSink {
  readonly fleet = new Fleet(new FakeClock());
}

describe('a question to all proxies', () => {
  it('returns the answer of each proxy, or the reason why there is none', async () => {
    await using operator = await startPushOperator();
    const member = new Member();
    member.fleet.answersTo('double', (input) => Promise.resolve(Number(input) * 2));
    member.fleet.answersTo('much', () => 'x'.repeat(maxAnswerBytes));
    await using source = sourceFor(operator);
    await source.start(member);
    await member.until(() => member.applied.length === 1);
    const ask = async (question: string): Promise<unknown> => {
      const [row] = await operator.sessions.askAll(question, 21, 10_000);
      return row?.error === '' ? row.value : row?.error;
    };
    expect(await ask('double')).toBe(42);
    expect(await ask('much')).toMatch(/^the answer has \d+ bytes; at most \d+ can be sent$/);
    expect(await ask('nothing')).toBe('this version of the proxy does not know the question nothing');
  });
});

describe('questions to one proxy', () => {
  function questions() {
    const clock = new FakeClock();
    const sent: ToProxy[] = [];
    const asked = new Questions({ clock, send: (message) => void sent.push(message) });
    return { clock, sent, asked };
  }

  it('end when they time out or the proxy disconnects, and a late answer is discarded', async () => {
    const { clock, asked } = questions();
    const late = expect(asked.ask('a', null, 1_000)).rejects.toThrow('did not answer within 1000 ms');
    clock.advance(1_000);
    await late;
    expect([asked.asked, asked.late]).toEqual([1, 1]);
    asked.take({ type: 'answer', id: 1, value: 1, error: '' });
    const gone = expect(asked.ask('b', null, 1_000)).rejects.toThrow('the connection to the proxy ended');
    asked.end();
    await gone;
    expect(clock.pending).toBe(0);
  });

  it('are limited in number', async () => {
    const { sent, asked } = questions();
    const answers = Array.from({ length: maxQuestions }, () => asked.ask('a', null, 1_000));
    await expect(asked.ask('a', null, 1_000)).rejects.toThrow('has not answered 16 earlier questions');
    expect([asked.asked, asked.refused]).toEqual([maxQuestions, 1]);
    for (const message of sent)
      if (message.type === 'ask') asked.take({ type: 'answer', id: message.id, value: message.id, error: '' });
    expect(await Promise.all(answers)).toHaveLength(maxQuestions);
  });
});
