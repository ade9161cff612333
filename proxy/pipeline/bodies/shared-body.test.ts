import { describe, expect, it } from 'vitest';
import { BodyProbe, SinkProbe } from '#test/support/harness/body-probe.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { shareBody } from './shared-body.ts';
import { maxWholeBody } from './whole-body.ts';

function shared(tooLong: 'PayloadTooLarge' | 'UpstreamTooLarge' = 'PayloadTooLarge') {
  const source = new BodyProbe();
  const message: { body: Body | null } = { body: source };
  const copies = [shareBody(message, tooLong), shareBody(message, tooLong)];
  const bodies = [message.body, ...copies] as Body[];
  const read = (index: number) => {
    const sink = new SinkProbe();
    bodies[index]?.start(sink);
    return sink.got;
  };
  return { source, bodies, read };
}

describe('a body that several messages share', () => {
  it('is not read until a message needs it, and then only once', () => {
    const { source, read } = shared();
    expect(source.calls).toEqual([]);
    const early = [read(0), read(1)];
    source.push('ab');
    expect(early).toEqual([[], []]);
    source.push('c');
    source.sink?.end(null);
    expect([...early, read(2)]).toEqual([
      ['abc', 'end'],
      ['abc', 'end'],
      ['abc', 'end'],
    ]);
    expect(source.calls).toEqual(['start']);
  });

  it('waits for a reader that is paused', () => {
    const { source, bodies, read } = shared();
    bodies[0]?.pause();
    const got = read(0);
    source.push('a');
    source.sink?.end(null);
    expect(got).toEqual([]);
    bodies[0]?.resume();
    expect(got).toEqual(['a', 'end']);
  });

  it.each(['PayloadTooLarge', 'UpstreamTooLarge'] as const)(
    'fails for all messages if it exceeds 4 MiB: %s',
    (code) => {
      const { source, read } = shared(code);
      const first = read(0);
      source.sink?.chunk(Buffer.alloc(maxWholeBody + 1));
      expect([first, read(1), source.cancels]).toEqual([[`error ${code}`], [`error ${code}`], 1]);
    },
  );

  it('is cancelled with the last message that has it', () => {
    const { source, bodies } = shared();
    for (const body of bodies.slice(1)) body.cancel(null);
    expect(source.cancels).toBe(0);
    bodies[0]?.cancel(null);
    bodies[0]?.cancel(null);
    expect(source.cancels).toBe(1);
  });
});
