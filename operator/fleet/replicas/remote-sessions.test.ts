import { describe, expect, it } from 'vitest';
import { Views } from '#operator/fleet/publish/views/views.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { delta, listenerUnit, ownerUnit, pipelineUnit, ruleUnit } from '#test/support/fixtures/units.ts';
import { maxBehind, type SessionReport } from './messages.ts';
import { lingerMs, RemoteSessions, ReportError, type AboutSessions } from './remote-sessions.ts';

const unit = 'pipeline/p';

class Leader {
  readonly views = new Views();
  readonly clock = new FakeClock();
  readonly reported: (readonly string[] | 'all')[] = [];
  readonly remote: RemoteSessions;

  constructor() {
    const listener = listenerUnit('listener/l');
    const units = [
      listener,
      ownerUnit('owner/o', 'listener/l', { rules: ['rule/r'] }),
      ruleUnit('rule/r', [unit]),
      pipelineUnit(unit),
    ];
    this.views.update(delta(units));
    const changed = (units: readonly string[] | 'all'): void => void this.reported.push(units);
    this.remote = new RemoteSessions({ views: this.views, clock: this.clock, changed });
  }

  replica(identity: string) {
    const report = this.remote.open();
    if (report === null) throw new Error('no room');
    const say = (...messages: AboutSessions[]): void => messages.forEach((message) => report.take(message));
    say({ type: 'hello', protocol: { major: 1, minor: 0 }, build: 'b', identity });
    return { say, closed: () => report.closed() };
  }

  applied(): (string | undefined)[] {
    return this.remote.acks().map(({ applied }) => applied(unit));
  }
}

const session = (id: string, more: Partial<SessionReport> = {}): SessionReport => ({
  id,
  proxy: id,
  audiences: ['default'],
  quarantined: false,
  behind: [],
  rejected: [],
  ...more,
});
const sessions = (...list: SessionReport[]): AboutSessions => ({ type: 'sessions', sessions: list, removes: [] });
const units = (inputs: string): AboutSessions => ({ type: 'units', inputs: { [unit]: inputs }, removes: [] });
const complete: AboutSessions = { type: 'complete' };

describe('proxies of another replica', () => {
  it('count once their replica has sent its complete state', () => {
    const leader = new Leader();
    const { say } = leader.replica('a');
    say(sessions(session('s1'), session('s2', { behind: [unit] })), units('i1'));
    expect([leader.remote.acks(), leader.remote.reported(), leader.reported]).toEqual([[], [], []]);
    say(complete);
    expect([leader.applied(), leader.remote.reported(), leader.reported]).toEqual([['i1', undefined], ['a'], ['all']]);
  });

  it('hold the units that the leader assigns, and have applied what their replica reports', () => {
    const leader = new Leader();
    leader.replica('a').say(sessions(session('s1')), units('older'), complete);
    const [acks] = leader.remote.acks();
    expect([acks?.holds(unit), acks?.holds('pipeline/other'), acks?.applied(unit)]).toEqual([true, false, 'older']);
  });

  it('report the units whose state changed, and all units when the set of counted proxies changes', () => {
    const leader = new Leader();
    const { say } = leader.replica('a');
    say(sessions(session('s1'), session('s2', { behind: null })), units('i1'), complete);
    leader.reported.length = 0;
    say(sessions(session('s1', { behind: ['x', unit] })));
    say(sessions(session('s1', { behind: ['x'] })));
    say(units('i2'), units('i2'));
    say(sessions(session('s2', { behind: [] })));
    say(sessions(session('s2', { behind: [], quarantined: true })));
    say({ type: 'sessions', sessions: [], removes: ['s1'] });
    expect(leader.reported).toEqual([['x', unit], [unit], [unit], 'all', 'all', 'all']);
    expect(leader.remote.acks().map(({ id, quarantined }) => [id, quarantined])).toEqual([['s2', true]]);
  });

  it('count for ten seconds after the connection breaks, but not after the replica announces its shutdown', () => {
    const leader = new Leader();
    const [a, b] = [leader.replica('a'), leader.replica('b')];
    a.say(sessions(session('s1')), units('i1'), complete);
    b.say(sessions(session('s2')), units('i1'), complete);
    a.closed();
    b.say({ type: 'bye' });
    b.closed();
    expect(leader.remote.reported()).toEqual([]);
    expect(leader.remote.acks().map(({ id }) => id)).toEqual(['s1']);
    leader.clock.advance(lingerMs - 1);
    expect(leader.remote.acks()).toHaveLength(1);
    leader.clock.advance(1);
    expect(leader.remote.acks()).toEqual([]);
  });

  it('are replaced by those of a new connection once it has sent its complete state, without duplicates', () => {
    const leader = new Leader();
    const first = leader.replica('a');
    first.say(sessions(session('s1'), session('s2')), units('i1'), complete);
    first.closed();
    const second = leader.replica('a');
    second.say(sessions(session('s2', { behind: null })), units('i2'));
    expect(leader.applied()).toEqual(['i1', 'i1']);
    second.say(complete);
    expect(leader.applied()).toEqual([undefined]);
    leader.clock.advance(lingerMs);
    expect(leader.applied()).toEqual([undefined]);
  });

  it('retain the view that they use, and then release it', () => {
    const leader = new Leader();
    const { say } = leader.replica('a');
    say(sessions(session('s1'), session('s1', { behind: null })), complete);
    const view = leader.views.of(['default']);
    expect(view.users).toBe(1);
    say({ type: 'bye' });
    expect(view.users).toBe(0);
  });

  it('are limited in number', () => {
    const leader = new Leader();
    const { say } = leader.replica('a');
    const behind = Array.from({ length: maxBehind * 2 + 1 }, (_, n) => `u${n}`);
    expect(() => say(sessions(session('s', { behind })))).toThrow(ReportError);
    for (let n = 1; n < 32; n++) leader.replica(`r${n}`);
    expect(leader.remote.open()).toBe(null);
  });
});
