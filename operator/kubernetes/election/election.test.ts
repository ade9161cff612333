import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { LeaseApi } from '#test/support/kubernetes/fakes/lease-api.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { ApiError } from '../client/client.ts';
import { joinElection, type Election } from './election.ts';

/** Two or more replicas that compete for one Lease. They share a clock unless one is given its own. */
class Candidates implements AsyncDisposable {
  readonly api = new LeaseApi();
  readonly clock = new FakeClock();
  readonly logged: string[] = [];
  private readonly all: Election[] = [];

  /** Pods that have terminated. */
  readonly ended = new Set<string>();
  /** Pods that were looked up. */
  readonly asked: string[] = [];

  async join(identity: string, clock = this.clock, random = 0): Promise<Election> {
    const election = joinElection({
      client: this.api,
      place: { namespace: 'here', name: 'leader' },
      identity,
      pod: `pod-of-${identity}`,
      hasEnded: (pod) => {
        this.asked.push(pod);
        return Promise.resolve(this.ended.has(pod));
      },
      clock,
      wallClock: () => 1_700_000_000_000 + clock.now(),
      random: () => random,
      log: logTo((_level, _fields, message) => this.logged.push(message)),
    });
    this.all.push(election);
    await settle();
    return election;
  }

  async pass(ms: number, clock = this.clock): Promise<void> {
    for (let left = ms; left > 0; left -= 500) {
      clock.advance(Math.min(left, 500));
      await settle();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.api.silent = false;
    for (const election of this.all) await election[Symbol.asyncDispose]();
  }
}

/** Lets pending requests complete. Everything here is in memory. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 3; turn++) await new Promise((resolve) => setImmediate(resolve));
}

describe('an election', () => {
  it('makes the first candidate leader, and the others wait', async () => {
    await using candidates = new Candidates();
    const first = await candidates.join('a_1@10.0.0.1:9443');
    const second = await candidates.join('b_1@10.0.0.2:9443');
    expect([first.leading, first.mayWrite(), second.leading, second.mayWrite()]).toEqual([true, true, false, false]);
    expect([first.holder, second.holder]).toEqual(['a_1@10.0.0.1:9443', 'a_1@10.0.0.1:9443']);
    expect([first.term.aborted, second.term.aborted]).toEqual([false, true]);
    expect(second.uid).toBe('lease-uid');
    expect(candidates.api.lease?.spec).toEqual({
      holderIdentity: 'a_1@10.0.0.1:9443',
      leaseDurationSeconds: 15,
      acquireTime: '2023-11-14T22:13:21.000000Z',
      renewTime: '2023-11-14T22:13:21.000000Z',
      leaseTransitions: 0,
    });
  });

  it('keeps its leader for as long as the leader renews the lease', async () => {
    await using candidates = new Candidates();
    const first = await candidates.join('a');
    const second = await candidates.join('b');
    await candidates.pass(60_000);
    expect([first.leading, first.counts.lost, second.counts.won]).toEqual([true, 0, 0]);
    expect(first.counts.renewals).toBe(31);
  });

  it('passes the lease on 15 s after the last renewal was seen, and not before', async () => {
    await using candidates = new Candidates();
    const stopped = new FakeClock();
    await candidates.join('a', stopped);
    const second = await candidates.join('b');
    await candidates.pass(14_000);
    expect(second.leading).toBe(false);
    await candidates.pass(3_000);
    expect([second.leading, second.former]).toEqual([true, 'a']);
    expect(candidates.api.lease?.spec).toMatchObject({ holderIdentity: 'b', leaseTransitions: 1 });
  });

  it('looks often for a released lease, but only for a short time after the leader seemed to stop', async () => {
    await using candidates = new Candidates();
    const first = await candidates.join('a');
    const second = await candidates.join('b', candidates.clock, 1);
    const third = await candidates.join('c', candidates.clock, 1);
    third.expectHandover();
    await candidates.pass(3_000);
    expect([first.leading, third.leading]).toEqual([true, false]);
    second.expectHandover();
    await settle();
    await first[Symbol.asyncDispose]();
    await candidates.pass(500);
    expect([second.leading, third.holder]).toEqual([true, 'a']);
  });

  it("passes the lease on at once when the holder's Pod has terminated", async () => {
    await using candidates = new Candidates();
    const stopped = new FakeClock();
    await candidates.join('a', stopped);
    candidates.ended.add('pod-of-a');
    expect((await candidates.join('b')).leading).toBe(true);
    expect(candidates.api.lease?.metadata['annotations']).toEqual({ 'easegress.megaease.com/holder': 'b pod-of-b' });
  });

  it("looks up the holder's Pod once, and again after a missed renewal", async () => {
    await using candidates = new Candidates();
    const lazy = new FakeClock();
    await candidates.join('a', lazy);
    const second = await candidates.join('b');
    for (let seconds = 0; seconds < 20; seconds += 2) {
      await candidates.pass(2_000, lazy);
      await candidates.pass(2_000);
    }
    expect(candidates.asked).toEqual(['pod-of-a']);
    candidates.ended.add('pod-of-a');
    await candidates.pass(5_000);
    expect(second.leading).toBe(true);
  });

  it('ignores a stale Pod reference if the Lease has another holder', async () => {
    await using candidates = new Candidates();
    candidates.ended.add('pod-of-a');
    await candidates.join('a');
    const lease = candidates.api.lease as NonNullable<typeof candidates.api.lease>;
    candidates.api.lease = { ...lease, spec: { ...lease.spec, holderIdentity: 'older' } };
    expect((await candidates.join('b')).leading).toBe(false);
    expect(candidates.asked).toEqual([]);
  });

  it('lets a candidate take over at the moment the lease expires', async () => {
    await using candidates = new Candidates();
    await candidates.join('a', new FakeClock());
    const patient = await candidates.join('b', candidates.clock, 1);
    await candidates.pass(14_500);
    expect(patient.leading).toBe(false);
    await candidates.pass(500);
    expect(patient.leading).toBe(true);
  });

  it('counts from when a candidate began to observe the lease, and ignores the timestamp of the renewal', async () => {
    await using candidates = new Candidates();
    await candidates.join('a', new FakeClock());
    await candidates.pass(20_000);
    const late = await candidates.join('c');
    await candidates.pass(10_000);
    expect(late.leading).toBe(false);
  });

  it('forbids writes as soon as 10 s have passed, even before any timer has run', async () => {
    await using candidates = new Candidates();
    let now = 0;
    const stopped = new FakeClock();
    const election = await candidates.join('a', Object.assign(stopped, { now: () => now }));
    now = 9_999;
    expect(election.mayWrite()).toBe(true);
    now = 10_000;
    expect([election.leading, election.mayWrite()]).toEqual([true, false]);
  });

  it('ends a term 10 s after the last renewal, reports it, and continues as a candidate', async () => {
    await using candidates = new Candidates();
    const election = await candidates.join('a');
    const reported: boolean[] = [];
    election.onChange((leading) => reported.push(leading));
    const { term } = election;
    candidates.api.refuse = new ApiError(500, {});
    await candidates.pass(9_500);
    expect([election.leading, term.aborted]).toEqual([true, false]);
    await candidates.pass(500);
    expect([election.leading, election.mayWrite(), term.aborted]).toEqual([false, false, true]);
    candidates.api.refuse = null;
    await candidates.pass(2_000);
    expect([election.leading, reported, election.term.aborted]).toEqual([true, [false, true], false]);
  });

  it('counts a term from when the renewal was sent, not from when the response arrived', async () => {
    await using candidates = new Candidates();
    const election = await candidates.join('a');
    candidates.api.silent = true;
    await candidates.pass(10_000);
    expect(election.leading).toBe(false);
    expect(election.counts.failures).toBeGreaterThan(0);
  });

  it('ends a term at once when another candidate has taken the lease', async () => {
    await using candidates = new Candidates();
    const election = await candidates.join('a');
    const { lease } = candidates.api;
    candidates.api.lease = {
      ...lease,
      metadata: { ...lease?.metadata, resourceVersion: '99' },
      spec: { holderIdentity: 'b', leaseDurationSeconds: 15 },
    };
    await candidates.pass(4_000);
    expect([election.leading, election.holder, election.former]).toEqual([false, 'b', 'a']);
  });

  it('waits for a minute, not for years, if the lease contains garbage', async () => {
    await using candidates = new Candidates();
    const first = await candidates.join('a');
    const { api } = candidates;
    const rubbish = { holderIdentity: 'x', leaseDurationSeconds: 2_147_483_647, renewTime: '2099-01-01T00:00:00Z' };
    if (api.lease !== null) api.lease = { metadata: { ...api.lease.metadata, resourceVersion: '99' }, spec: rubbish };
    await candidates.pass(50_000);
    expect(first.leading).toBe(false);
    await candidates.pass(16_000);
    expect(first.leading).toBe(true);
    expect(api.lease?.spec).toMatchObject({ holderIdentity: 'a', leaseDurationSeconds: 15 });
  });

  it('takes an unheld lease at the next poll', async () => {
    await using candidates = new Candidates();
    const first = await candidates.join('a');
    const second = await candidates.join('b');
    await first[Symbol.asyncDispose]();
    expect(candidates.api.lease?.spec).toMatchObject({ leaseDurationSeconds: 1 });
    expect(candidates.api.holder).toBe(undefined);
    await candidates.pass(2_000);
    expect([second.leading, candidates.api.holder]).toEqual([true, 'b']);
  });

  it('lets a leader resign in favour of the others, and lead again if there are none', async () => {
    await using candidates = new Candidates();
    const first = await candidates.join('a');
    const second = await candidates.join('b');
    first.resign();
    await candidates.pass(6_000);
    expect([first.leading, second.leading, candidates.api.holder]).toEqual([false, true, 'b']);
    await second[Symbol.asyncDispose]();
    await candidates.pass(2_000);
    expect(first.leading).toBe(true);
    first.resign();
    await candidates.pass(14_500);
    expect([first.leading, first.counts.won, candidates.api.holder]).toEqual([false, 2, undefined]);
    await candidates.pass(3_500);
    expect(first.leading).toBe(true);
  });

  it('releases only a lease that it holds', async () => {
    await using candidates = new Candidates();
    await candidates.join('a');
    const second = await candidates.join('b');
    await second[Symbol.asyncDispose]();
    expect(candidates.api.holder).toBe('a');
  });

  it('polls again after 2 to 4.4 s, so that replicas do not poll in step', async () => {
    await using candidates = new Candidates();
    await candidates.join('a', new FakeClock());
    const api = candidates.api;
    await candidates.join('b', candidates.clock, 0.999);
    const before = api.asked.length;
    await candidates.pass(4_000);
    expect(api.asked.length).toBe(before);
    await candidates.pass(500);
    expect(api.asked.length).toBe(before + 1);
  });

  it('reports a missing permission once', async () => {
    await using candidates = new Candidates();
    candidates.api.refuse = new ApiError(403, { message: 'leases is forbidden' });
    const election = await candidates.join('a');
    await election.looked;
    await candidates.pass(10_000);
    expect(candidates.logged).toEqual([
      'the Lease here/leader cannot be acquired: not allowed (403): leases is forbidden; ' +
        'grant `get, create and update` on leases.coordination.k8s.io in namespace here',
    ]);
  });

  it('keeps what others wrote on the Lease', async () => {
    await using candidates = new Candidates();
    await candidates.join('a', new FakeClock());
    const { lease } = candidates.api;
    const metadata = { ...lease?.metadata, labels: { team: 'edge' } };
    candidates.api.lease = { metadata, spec: {} };
    await candidates.join('b');
    expect(candidates.api.lease).toMatchObject({
      metadata: { labels: { team: 'edge' } },
      spec: { holderIdentity: 'b' },
    });
  });
});
