import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { yieldWhenStalled } from './yielding.ts';

/** Replicas that share one Lease, which passes to the next replica when its holder resigns. */
function replicas(...names: readonly [string, ...string[]]) {
  const clock = new FakeClock();
  const stalled = new Set<string>();
  const ended: string[] = [];
  const lease = { holder: names[0], resigned: 0, isHeld: true };
  const all = names.map((identity, index) => {
    const election = {
      get leading() {
        return lease.holder === identity;
      },
      get holder() {
        return lease.holder;
      },
      get isHeld() {
        return lease.isHeld && lease.holder !== '';
      },
      resign() {
        lease.resigned++;
        lease.holder = names[index + 1] ?? names[0];
      },
    };
    const endSessions = (): void => void ended.push(identity);
    const yielding = yieldWhenStalled({ election, identity, stalled: () => stalled.has(identity), endSessions, clock });
    return { identity, yielding };
  });
  const serving = (): string[] => all.filter(({ yielding }) => !yielding.yields).map(({ identity }) => identity);
  return { clock, stalled, ended, lease, serving };
}

describe('a replica whose watch of a kind is stalled', () => {
  it('hands its proxies and the lead over to the other replicas', () => {
    const { clock, stalled, ended, lease, serving } = replicas('a', 'b');
    stalled.add('b');
    clock.advance(2_000);
    expect([serving(), ended, lease.resigned]).toEqual([['a'], ['b'], 0]);
    stalled.clear();
    stalled.add('a');
    clock.advance(4_000);
    expect([serving(), ended, lease.resigned]).toEqual([['b'], ['b', 'a'], 1]);
  });

  it('keeps serving if no replica is known to lead', () => {
    const { stalled, lease, serving } = replicas('a', 'b');
    stalled.add('a').add('b');
    lease.isHeld = false;
    expect(serving()).toEqual(['a', 'b']);
  });

  it('keeps serving if all replicas are stalled or it is the only one, and the lead does not flap', () => {
    const { clock, stalled, lease, serving } = replicas('a', 'b', 'c');
    for (const name of ['a', 'b', 'c']) stalled.add(name);
    for (let minute = 0; minute < 10; minute++) {
      clock.advance(60_000);
      expect(serving()).toEqual([lease.holder]);
    }
    // Each replica resigns once, then once in five minutes, then ever less often, because all proxies move each time.
    expect(lease.resigned).toBeLessThanOrEqual(5);
    clock.advance(24 * 3_600_000);
    expect(lease.resigned).toBeLessThanOrEqual(40);
    const alone = replicas('a');
    alone.stalled.add('a');
    alone.clock.advance(60_000);
    expect([alone.serving(), alone.ended]).toEqual([['a'], []]);
  });
});
