import { afterEach, describe, expect, it } from 'vitest';
import { BodyProbe, SinkProbe } from '#test/support/harness/body-probe.ts';
import { BufferBody, readWhole } from './body.ts';
import { ProxyError } from './error.ts';
import type { RepeatableBody } from './exchange.ts';
import { memoryBudget } from './memory-budget.ts';
import { repeatable } from './repeatable-body.ts';

const limit = memoryBudget.limit;

const bodies: RepeatableBody[] = [];

afterEach(() => {
  memoryBudget.limit = limit;
  for (const body of bodies.splice(0)) body.release(null);
  expect(memoryBudget.bodies).toBe(0);
});

function begin(length = -1) {
  const source = new BodyProbe(length);
  const body = repeatable(source);
  bodies.push(body);
  return { source, body, first: read(body) };
}

function read(body: RepeatableBody) {
  const copy = body.copy();
  const sink = new SinkProbe();
  copy.start(sink);
  return { copy, sink };
}

/** The parts of the body that are kept in memory. */
function kept(body: RepeatableBody): Buffer[] {
  return Object.values(body)
    .flat()
    .filter((each): each is Buffer => each instanceof Buffer);
}

describe('a body that is sent again', () => {
  it('is replayed in full, any number of times, if it was complete', () => {
    const { source, body, first } = begin(4);
    source.push('ab');
    source.push('cd');
    source.sink?.end(null);
    const [second, third] = [read(body), read(body)];
    expect([first, second, third].map(({ sink }) => sink.got.join(''))).toEqual(['abcdend', 'abcdend', 'abcdend']);
    expect([body.length, second.copy.length, source.calls]).toEqual([4, 4, ['start']]);
    body.release(null);
    expect(source.cancels).toBe(0);
  });

  it('starts with what has arrived, and continues with the rest', () => {
    const { source, body, first } = begin();
    source.push('ab');
    first.copy.cancel(null);
    expect(source.calls).toEqual(['start', 'pause']);
    const second = read(body);
    expect(source.calls.at(-1)).toBe('resume');
    source.push('cd');
    source.sink?.end(null);
    expect([first.sink.got, second.sink.got]).toEqual([['ab'], ['ab', 'cd', 'end']]);
  });

  it('reads the rest only when its reader can accept it', () => {
    const { source, body, first } = begin();
    source.push('ab');
    first.copy.cancel(null);
    const copy = body.copy();
    const sink = new SinkProbe();
    copy.start({ chunk: () => copy.pause(), end: () => sink.end(), error: (cause) => sink.error(cause) });
    expect(source.calls.at(-1)).toBe('pause');
    copy.resume();
    expect(source.calls.at(-1)).toBe('resume');
  });

  it('fails if it was longer than 64 KiB, and the source is cancelled along with its only reader', () => {
    const { source, body, first } = begin();
    source.push('x'.repeat(65_536));
    expect(body.repeatable).toBe(true);
    source.push('x');
    expect(body.repeatable).toBe(false);
    expect(read(body).sink.got).toEqual(['error Internal']);
    const cause = new ProxyError('UpstreamReset', 'gone');
    first.copy.cancel(cause);
    expect([source.cancels, source.cancelCause]).toEqual([1, cause]);
  });

  it('fails while another reader is still consuming it', () => {
    const { source, body, first } = begin();
    source.push('ab');
    expect(read(body).sink.got).toEqual(['error Internal']);
    source.sink?.end(null);
    expect(first.sink.got).toEqual(['ab', 'end']);
  });

  it('fails with the error of its source', () => {
    const { source, body, first } = begin();
    source.push('ab');
    source.sink?.error(new ProxyError('ClientAbort', 'gone'));
    expect([first.sink.got, read(body).sink.got]).toEqual([['ab', 'error ClientAbort'], ['error ClientAbort']]);
    expect(memoryBudget.bodies).toBe(0);
  });

  it('can be read like any other body, even after it was sent', () => {
    const { source, body, first } = begin();
    source.push('ab');
    source.sink?.end(null);
    let text = '';
    readWhole(body, 100, (_, data) => (text = data.toString()));
    expect([text, first.sink.got]).toEqual(['ab', ['ab', 'end']]);
  });

  it('has no limit when it is in memory anyway', () => {
    const body = repeatable(new BufferBody(Buffer.alloc(100_000, 'x')));
    expect([read(body), read(body)].map(({ sink }) => sink.got.join('').length)).toEqual([100_003, 100_003]);
  });
});

describe('a body that will not be sent again', () => {
  it('is cancelled if it has no reader', () => {
    const { source, body, first } = begin();
    source.push('ab');
    first.copy.cancel(null);
    expect(source.cancels).toBe(0);
    body.release(null);
    expect(source.cancels).toBe(1);
    body.cancel(null);
    expect(source.cancels).toBe(1);
  });

  it('continues for its current reader', () => {
    const { source, body, first } = begin();
    source.push('ab');
    body.cancel(null);
    source.push('cd');
    source.sink?.end(null);
    expect([first.sink.got, source.cancels]).toEqual([['ab', 'cd', 'end'], 0]);
  });
});

describe('the memory of a body that may be sent again', () => {
  it('consists of a few objects, even if the body arrived byte by byte', () => {
    const { source, body } = begin();
    for (let i = 0; i < 10_000; i++) source.push('x');
    expect(kept(body).length).toBeLessThan(5);
    expect(kept(body).reduce((sum, { length }) => sum + length, 0)).toBe(10_000);
  });

  it('does not include a large read buffer for a single byte', () => {
    const { source, body } = begin();
    source.sink?.chunk(Buffer.alloc(65_536).subarray(65_535));
    expect(kept(body).map(({ buffer }) => buffer.byteLength)).toEqual([1]);
  });

  it('counts against its thread until the body is released or grows too long', () => {
    const { source, body } = begin();
    source.push('hello');
    expect(memoryBudget.bodies).toBe(5);
    body.release(null);
    expect(memoryBudget.bodies).toBe(0);
    const { source: long } = begin();
    long.push('x'.repeat(60_000));
    long.push('x'.repeat(10_000));
    expect(memoryBudget.bodies).toBe(0);
  });

  it('is not allocated while memory is short', () => {
    memoryBudget.limit = 10;
    const { source, body } = begin();
    for (const text of ['hello', ' world', '!']) source.push(text);
    expect([body.repeatable, memoryBudget.bodies]).toEqual([false, 0]);
  });
});
