import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { FakeSink } from '#test/support/harness/fake-sink.ts';
import { silent } from '#test/support/gateway/push-operator.ts';
import { delta, listenerUnit, ownerUnit, pipelineUnit } from '#test/support/fixtures/units.ts';
import { localSource } from './local-source.ts';
import { sessionTimes } from '#operator/fleet/publish/sessions/session.ts';
import { Sessions } from '#operator/fleet/publish/sessions/sessions.ts';

const listener = 'listener/default/*:1';
const web = [
  listenerUnit(listener),
  ownerUnit('owner/a', listener, { before: 'pipeline/a' }),
  pipelineUnit('pipeline/a'),
];

describe('an operator in the same process', () => {
  it('delivers everything, then changes, and accepts acks', async () => {
    const sessions = new Sessions({ log: silent, build: 'b' });
    sessions.publish(delta(web));
    const sink = new FakeSink();
    await using source = localSource(sessions, 'p', silent);
    await source.start(sink);
    await sink.until(() => sink.applied.length === 1);
    expect(sink.units.size).toBe(3);
    sessions.publish(delta([], ['pipeline/a']));
    await sink.until(() => sink.applied.length === 2);
    expect(sink.applied[1]).toMatchObject({ upserts: [], removes: ['pipeline/a'] });
  });

  it('starts a new session when the old one reaches its maximum age, and resends nothing', async () => {
    const clock = new FakeClock();
    const sessions = new Sessions({ log: silent, build: 'b', clock, random: () => 0.5 });
    sessions.publish(delta(web));
    const sink = new FakeSink();
    await using source = localSource(sessions, 'p', silent);
    await source.start(sink);
    await sink.until(() => sink.applied.length === 1);
    clock.advance(sessionTimes.lifetime);
    await sink.until(() => sink.applied.length === 2);
    expect([sessions.count, sink.applied[1]?.upserts.length]).toEqual([1, 0]);
  });

  it('leaves no session behind', async () => {
    const sessions = new Sessions({ log: silent, build: 'b' });
    const source = localSource(sessions, 'p', silent);
    await source.start(new FakeSink());
    await source[Symbol.asyncDispose]();
    expect(sessions.count).toBe(0);
  });
});
