import { describe, expect, it } from 'vitest';
import { BodyProbe, SinkProbe } from '#test/support/harness/body-probe.ts';
import { ProxyError } from './error.ts';
import { memoryBudget } from './memory-budget.ts';
import { TeeBody } from './tee-body.ts';

function tee(bound = 4) {
  const source = new BodyProbe(9);
  const body = new TeeBody(source, bound);
  const [first, second] = [new SinkProbe(), new SinkProbe()];
  body.start(first);
  return { source, body, copy: body.second, first, second };
}

describe('a body with a second reader', () => {
  it('goes to both readers', () => {
    const { source, copy, first, second } = tee();
    copy.start(second);
    source.push('abcde');
    source.push('fghi');
    source.sink?.end(null);
    expect([first.got, second.got, copy.length]).toEqual([['abcde', 'fghi', 'end'], ['abcde', 'fghi', 'end'], 9]);
  });

  it('is buffered in order for the second reader, up to the limit', () => {
    const { source, copy, second } = tee();
    source.push('ab');
    expect(memoryBudget.bodies).toBe(2);
    copy.start(second);
    copy.pause();
    source.push('c');
    source.push('d');
    source.sink?.end(null);
    expect(second.got).toEqual(['ab']);
    copy.resume();
    expect(second.got.join('')).toBe('abcdend');
    expect(memoryBudget.bodies).toBe(0);
  });

  it('cuts the second reader off beyond the limit, and never pauses the source for it', () => {
    const { source, copy, first, second } = tee();
    copy.start(second);
    copy.pause();
    source.push('abc');
    source.push('de');
    source.push('f');
    source.sink?.end(null);
    expect(second.got).toEqual(['error Overloaded']);
    expect([first.got.join(''), source.calls]).toEqual(['abcdefend', ['start']]);
    expect(memoryBudget.bodies).toBe(0);
  });

  it('is unaffected if the second reader leaves', () => {
    const { source, copy, first } = tee();
    source.push('abc');
    copy.cancel(null);
    source.push('defg');
    expect([first.got, source.cancels, memoryBudget.bodies]).toEqual([['abc', 'defg'], 0, 0]);
  });

  it.each([
    ['breaks off', ({ source }: ReturnType<typeof tee>) => source.sink?.error(new ProxyError('ClientAbort', 'gone'))],
    ['is given up by the first', ({ body }: ReturnType<typeof tee>) => body.cancel(new ProxyError('ClientAbort', 'x'))],
  ])('is aborted for the second reader when it %s', (_, end) => {
    const parts = tee();
    parts.source.push('ab');
    end(parts);
    parts.copy.start(parts.second);
    expect([parts.second.got, memoryBudget.bodies]).toEqual([['error ClientAbort'], 0]);
  });
});
