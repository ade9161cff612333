import { describe, expect, it } from 'vitest';
import { BodyProbe, SinkProbe } from '#test/support/harness/body-probe.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { LimitedBody, declaredOver, needsCounting } from './limited-body.ts';

function limited(source: BodyProbe, bytes: number) {
  const reported: ProxyError[] = [];
  const body = new LimitedBody(source, { bytes, exceeded: (error) => reported.push(error) });
  return { body, reported, sink: new SinkProbe() };
}

describe('a limited body', () => {
  it('passes what fits, to the last byte', () => {
    const source = new BodyProbe();
    const { body, reported, sink } = limited(source, 4);
    body.start(sink);
    source.push('ab');
    source.push('cd');
    source.sink?.end(null);
    expect(sink.got).toEqual(['ab', 'cd', 'end']);
    expect(reported).toEqual([]);
    expect(source.cancels).toBe(0);
  });

  it('cancels the source when the limit is crossed, reports that first, and lets nothing more through', () => {
    const source = new BodyProbe();
    const { body, reported, sink } = limited(source, 4);
    body.start(sink);
    source.push('abc');
    source.push('de');
    source.push('f');
    source.sink?.end(null);
    expect(sink.got).toEqual(['abc', 'error PayloadTooLarge']);
    expect(reported).toHaveLength(1);
    expect(reported[0]).toMatchObject({ code: 'PayloadTooLarge', status: 413 });
    expect([source.cancels, source.cancelCause]).toEqual([1, reported[0]]);
  });

  it('refuses a declared length over the limit before anything is read', () => {
    const source = new BodyProbe(5);
    const { body, reported, sink } = limited(source, 4);
    body.start(sink);
    expect(sink.got).toEqual(['error PayloadTooLarge']);
    expect(source.calls).toEqual([]);
    expect(source.cancels).toBe(1);
    expect(reported).toHaveLength(1);
  });

  it('has no limit if the limit is negative', () => {
    const source = new BodyProbe();
    const { body, sink } = limited(source, -1);
    body.start(sink);
    source.push('x'.repeat(100));
    source.sink?.end(null);
    expect(sink.got.at(-1)).toBe('end');
  });

  it('forwards pause, resume and cancel until it has ended', () => {
    const source = new BodyProbe();
    const { body, sink } = limited(source, 1);
    body.start(sink);
    body.pause();
    body.resume();
    source.push('ab');
    body.pause();
    body.cancel(null);
    expect(source.calls).toEqual(['start', 'pause', 'resume']);
    expect(source.cancels).toBe(1);
  });

  it('passes on the failure of its source unchanged', () => {
    const source = new BodyProbe();
    const { body, sink, reported } = limited(source, 1);
    body.start(sink);
    source.sink?.error({ code: 'ClientAbort' } as ProxyError);
    expect(sink.got).toEqual(['error ClientAbort']);
    expect(reported).toEqual([]);
  });

  it('works with a body that delivers everything during start()', () => {
    const sink = new SinkProbe();
    new LimitedBody(new BufferBody(Buffer.from('abcde')), { bytes: 5 }).start(sink);
    expect(sink.got).toEqual(['abcde', 'end']);
  });
});

describe('counting the bytes of a body', () => {
  it.each([
    [5, 4, true, false],
    [4, 4, false, false],
    [0, 0, false, false],
    [-1, 4, false, true],
    [-1, 0, false, true],
    [5, -1, false, false],
    [-1, -1, false, false],
  ])('length %i with limit %i: refused %s, counted %s', (length, limit, over, counted) => {
    const body = new BodyProbe(length);
    expect(declaredOver(body, limit)).toBe(over);
    expect(needsCounting(body, limit)).toBe(counted);
  });

  it('is not needed without a body', () => {
    expect(declaredOver(null, 0)).toBe(false);
    expect(needsCounting(null, 0)).toBe(false);
  });
});
