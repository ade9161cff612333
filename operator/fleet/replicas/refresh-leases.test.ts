import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { RefreshLeases, refreshLeaseBytes } from './refresh-leases.ts';

function startLeader() {
  const clock = new FakeClock();
  const leases = new RefreshLeases(clock);
  const session = (digest: string, namespace = 'shop') => ({
    claim: () => leases.take({ action: 'claim', id: 'call', namespace, digest }),
    renew: () => leases.take({ action: 'renew', namespace, digest }),
    finish: (record: string) => leases.take({ action: 'finish', namespace, digest, record, ms: 60_000 }),
  });
  return { clock, leases, session };
}

describe('the leader', () => {
  it('lets one proxy refresh, and gives the others its record with the remaining lifetime', () => {
    const { clock, session } = startLeader();
    const ada = session('ada');
    expect([ada.claim()?.state, ada.claim()?.state]).toEqual(['claimed', 'running']);
    expect(session('ada', 'other').claim()?.state).toBe('claimed');
    ada.finish('sealed');
    clock.advance(1000);
    ada.renew();
    expect(ada.claim()).toEqual({ state: 'finished', id: 'call', record: 'sealed', ms: 59_000 });
    clock.advance(59_000);
    expect(ada.claim()?.state).toBe('claimed');
  });

  it('keeps a lease only while it is renewed, even if a former leader has granted it', () => {
    const { clock, session } = startLeader();
    const ada = session('ada');
    for (let second = 0; second < 5; second++) {
      ada.renew();
      clock.advance(1000);
      expect(ada.claim()?.state).toBe('running');
    }
    clock.advance(500);
    expect(ada.claim()?.state).toBe('claimed');
  });

  it('drops only the oldest entries of the namespace that has too many, and frees all once they expire', () => {
    const { clock, leases, session } = startLeader();
    session('ada', 'quiet').finish('sealed');
    for (let user = 0; user < 100; user++) session(String(user)).finish('x'.repeat(100_000));
    expect(leases.bytes).toBeLessThan(refreshLeaseBytes.perNamespace + 1000);
    expect({
      dropped: leases.dropped,
      quiet: session('ada', 'quiet').claim()?.state,
      newest: session('99').claim()?.state,
      oldest: session('0').claim()?.state,
    }).toEqual({ dropped: 59, quiet: 'finished', newest: 'finished', oldest: 'claimed' });
    for (let step = 0; step < 7; step++) clock.advance(10_000);
    expect(leases.bytes).toBe(0);
  });

  it('divides its total among many namespaces', () => {
    const { clock, leases, session } = startLeader();
    const record = 'x'.repeat(100_000);
    for (let user = 0; user < 2000; user++) session(String(user), `team-${Math.floor(user / 40)}`).finish(record);
    clock.advance(10_000);
    expect(leases.bytes).toBeLessThanOrEqual(refreshLeaseBytes.total);
  });
});
