// Limits over all proxies, simulated: the real limiters, reports and merging of a leader and a second operator, with a clock
// that the test moves and seeded traffic and network delays.

import { describe, expect, it } from 'vitest';
import { FleetSharing } from '#operator/fleet/replicas/fleet-sharing.ts';
import { FleetParts, type FleetPlace } from '#operator/fleet/publish/fleet-parts.ts';
import type { FleetState, FleetValues } from '#proxy/common/contract/reports/fleet-topics.ts';
import { shareLimits } from '#proxy/runtime/main/fleet/fleet-limits.ts';
import { Fleet } from '#proxy/runtime/main/fleet/fleet.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { FleetCounterTable, fleetCounterTableKey, fleetCounterTableWords } from './fleet-counter-table.ts';
import { type LimitSettings, RateLimit } from './rate-limit.ts';

interface Proxy {
  readonly name: string;
  readonly fleet: Fleet;
  readonly limit: RateLimit;
  /** Null while it is not connected. */
  operator: FleetParts | null;
}

const stepMs = 5;

class Simulation {
  readonly clock = new FakeClock();
  readonly proxies: Proxy[] = [];
  readonly leader = new FleetParts(this.clock.now);
  readonly follower = new FleetParts(this.clock.now);
  /** Admitted requests in each step. */
  admitted: number[] = [];
  refused = 0;
  crowded = 0;
  private readonly settings: LimitSettings;
  private seed: number;

  constructor(settings: Partial<LimitSettings> = {}, seed = 1, count = 3) {
    this.settings = { name: 'p', timeout: 0, period: 1000, perCycle: 1000, fleet: true, ...settings };
    this.seed = seed;
    this.startOperators();
    for (let index = 0; index < count; index++) {
      this.clock.advance(this.random() * 200);
      this.start(index);
    }
    this.clock.advance(60_100 - this.clock.now());
  }

  random(): number {
    this.seed = (Math.imul(this.seed, 1_664_525) + 1_013_904_223) >>> 0;
    return this.seed / 2 ** 32;
  }

  proxy(index: number): Proxy {
    return this.proxies[index % this.proxies.length] as Proxy;
  }

  start(index: number): void {
    const { now, timer } = this.clock;
    const { shared } = new TestDeps();
    const table = new FleetCounterTable(shared(fleetCounterTableKey, fleetCounterTableWords).words);
    // The clocks of the machines differ by up to 20 ms.
    table.initialize(1_800_000_000_000 + this.random() * 20, this.seed);
    const limit = new RateLimit(this.settings, 'it', { now, timer, sharedByAll: shared, count: () => this.crowded++ });
    const [name, fleet] = [String(this.seed), new Fleet(this.clock)];
    const proxy: Proxy = { name, fleet, limit, operator: index === 2 ? this.follower : this.leader };
    shareLimits(fleet, table, { now, name });
    fleet.report = (_, values) => {
      const part = { values: values as FleetValues, proxies: 1 };
      this.send(() => proxy.operator?.take({ name, connection: proxy }, { fleet: 'default', topic: 'limits' }, part));
      return true;
    };
    this.proxies[index] = proxy;
  }

  connect(index: number, operator: FleetParts | null): void {
    const proxy = this.proxy(index);
    proxy.operator?.leave(proxy.name, proxy);
    proxy.operator = operator;
  }

  /** How many of `count` requests are admitted. */
  take(index: number, client = '', count = 1): number {
    let admitted = 0;
    for (let n = 0; n < count; n++) if (this.proxy(index).limit.take(client, this.clock.now()) === 0) admitted++;
    this.refused += count - admitted;
    return admitted;
  }

  /** Sends each proxy requests at roughly its rate per second, and returns how many were admitted. */
  run(seconds: number, rates: readonly number[], client = ''): number {
    const from = this.admitted.length;
    for (let ms = 0; ms < seconds * 1000; ms += stepMs) {
      const counts = rates.map((rate) => Math.floor((2 * this.random() * rate * stepMs) / 1000 + this.random()));
      this.admitted.push(sum(counts.map((count, index) => this.take(index, client, count))));
      this.clock.advance(stepMs);
    }
    return sum(this.admitted.slice(from));
  }

  warmUp(rates: readonly number[], client = ''): void {
    this.run(2 + this.random(), rates, client);
    this.admitted = [];
    this.refused = 0;
  }

  /** The largest deviation from the limit in any 10 s, as a fraction. */
  worst(): number {
    const steps = 10_000 / stepMs;
    const allowed = (this.settings.perCycle * 10_000) / this.settings.period;
    const starts = Array.from({ length: (this.admitted.length - steps) / 20 + 1 }, (_, n) => n * 20);
    expect(starts).not.toEqual([]);
    return Math.max(...starts.map((start) => Math.abs(sum(this.admitted.slice(start, start + steps)) / allowed - 1)));
  }

  private send(deliver: () => void): void {
    this.clock.timer(1 + this.random() * 10, deliver);
  }

  private startOperators(): void {
    const sessions = (reported: FleetParts) => ({
      reported,
      share: ({ topic }: FleetPlace, state: FleetState) => {
        for (const { fleet, operator } of this.proxies)
          if (operator === reported) this.send(() => fleet.receive(topic, state));
      },
    });
    const leader: FleetSharing = new FleetSharing(sessions(this.leader), this.clock, {
      leading: true,
      sendToAll: (message) => this.send(() => follower.onMessage(message)),
      sendToLeader() {},
    });
    const follower = new FleetSharing(sessions(this.follower), this.clock, {
      leading: false,
      sendToAll() {},
      sendToLeader: (message) => this.send(() => leader.reported({ name: 'follower', connection: this }, message)),
    });
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b, 0);
}

describe.each([1, 2, 3, 4, 5])(
  'a limit of 1,000 a second over three proxies, to within 5 percent in every 10 s (seed %i)',
  (seed) => {
    it.each([[[700, 700, 700]], [[1800, 150, 50]], [[0, 0, 1500]], [[400, 400, 300]]])(
      'holds at the rates %j',
      (rates) => {
        const fleet = new Simulation({}, seed);
        fleet.warmUp(rates);
        fleet.run(15, rates);
        expect(fleet.worst()).toBeLessThan(0.05);
      },
    );

    it.each([1000, 700])('holds while a proxy is killed and restarts, and the others get %i a second', (rate) => {
      const fleet = new Simulation({}, seed);
      fleet.warmUp([700, 700, 700]);
      fleet.run(10, [700, 700, 700]);
      fleet.connect(2, null);
      fleet.run(2 + fleet.random(), [rate, rate, 0]);
      fleet.start(2);
      fleet.run(12, [700, 700, 700]);
      expect(fleet.worst()).toBeLessThan(0.05);
    });

    it('holds while half of the load moves to another proxy', () => {
      const fleet = new Simulation({}, seed);
      fleet.warmUp([1400, 300, 300]);
      fleet.run(10, [1400, 300, 300]);
      fleet.run(12, [400, 300, 1300]);
      expect(fleet.worst()).toBeLessThan(0.05);
    });

    it('holds while the operators are down, and proxies return one by one', () => {
      const fleet = new Simulation({}, seed);
      const rates = [1500, 400, 100];
      const states = (): string[] =>
        [...fleet.proxy(0).limit.states('it', fleet.clock.now())].map(({ state }) => state);
      fleet.warmUp(rates);
      for (const index of [0, 1, 2]) fleet.connect(index, null);
      fleet.run(20, rates);
      expect(states()).toEqual(['exceeded', 'keeping its last share']);
      for (const index of [2, 1, 0]) {
        fleet.connect(index, fleet.leader);
        fleet.run(3, rates);
      }
      expect(states()).toEqual(['exceeded', 'shared']);
      expect(fleet.worst()).toBeLessThan(0.05);
    });
  },
);

describe('a limit over all proxies', () => {
  it('refuses nothing below the limit, however uneven the load is', () => {
    const fleet = new Simulation();
    fleet.warmUp([650, 50, 1]);
    fleet.run(20, [650, 50, 1]);
    expect(fleet.refused).toBe(0);
  });

  it('is no longer exchanged once it has been removed', () => {
    const fleet = new Simulation();
    fleet.warmUp([100, 100, 100]);
    for (const { limit } of fleet.proxies) limit.dispose();
    fleet.clock.advance(60_000);
    expect(fleet.proxy(0).fleet.state('limits')?.ageMs).toBeGreaterThan(55_000);
  });

  it.each(['', 'a'])(
    'refuses nothing just below a small limit when requests rotate among the proxies (client %j)',
    (client) => {
      const fleet = new Simulation({ perCycle: 5 });
      for (let index = 0; index < 200; index++) {
        fleet.take(index, client);
        fleet.clock.advance(260);
      }
      expect(fleet.refused).toBe(0);
    },
  );

  it('holds with fewer requests per period than proxies', () => {
    const fleet = new Simulation({ perCycle: 4, period: 100 }, 1, 10);
    const rates = Array.from({ length: 10 }, () => 100);
    fleet.warmUp(rates);
    fleet.run(15, rates);
    expect(fleet.worst()).toBeLessThan(0.05);
  });

  it.each([[[20, 20, 20]], [[100, 0, 5]], [[300, 300, 300]], [[2000, 0, 0]]])(
    'admits 1,000 a minute at %j',
    (rates) => {
      const fleet = new Simulation({ period: 60_000 });
      for (const seconds of [59.8, 60]) expect(Math.abs(fleet.run(seconds, rates) - 1000)).toBeLessThan(50);
    },
  );
});

describe('a per-client limit over all proxies', () => {
  const perMinute = (perCycle: number) => new Simulation({ per: 'client', period: 60_000, perCycle });

  it('is exact for a client that switches to another proxy every second', () => {
    const fleet = perMinute(5);
    const answers = Array.from({ length: 8 }, (_, index) => {
      fleet.clock.advance(1000);
      return fleet.take(index, 'a') === 1 ? fleet.proxy(index).limit.quota(fleet.clock.now()).remaining : 'refused';
    });
    expect(answers).toEqual([4, 3, 2, 1, 0, 'refused', 'refused', 'refused']);
  });

  it('can be used up at one proxy, and is then used up at every proxy, including one that has restarted', () => {
    const fleet = perMinute(100);
    expect(fleet.take(0, 'a', 150)).toBe(100);
    fleet.clock.advance(20_000);
    expect([fleet.take(1, 'a', 10), fleet.take(2, 'a', 10), fleet.take(1, 'b', 10)]).toEqual([0, 0, 10]);
    fleet.connect(1, null);
    fleet.start(1);
    fleet.clock.advance(5000);
    fleet.take(1, 'a');
    fleet.clock.advance(1500);
    expect(fleet.take(1, 'a', 10)).toBe(0);
    fleet.clock.advance(fleet.proxy(1).limit.retryAfter(fleet.clock.now()) + 1);
    expect(fleet.take(1, 'a', 150)).toBe(100);
  });

  it('does not count twice what a proxy has used when it moves to another operator', () => {
    const fleet = perMinute(100);
    fleet.take(2, 'a', 40);
    fleet.clock.advance(400);
    fleet.connect(2, fleet.leader);
    fleet.clock.advance(5000);
    expect(fleet.take(1, 'a', 100)).toBe(60);
  });

  it('holds for a client that floods all proxies', () => {
    const fleet = new Simulation({ per: 'client', perCycle: 50 });
    fleet.warmUp([200, 200, 200], 'a');
    fleet.run(15, [200, 200, 200], 'a');
    expect(fleet.worst()).toBeLessThan(0.05);
  });

  it('gives new clients an equal share on each proxy while the operators are down', () => {
    const fleet = perMinute(30);
    for (const index of [0, 1, 2]) fleet.connect(index, null);
    fleet.clock.advance(5000);
    expect([0, 1, 2].map((index) => fleet.take(index, 'a', 100))).toEqual([10, 10, 10]);
  });

  it('holds for 3,000 clients that use it up at the same moment', () => {
    const fleet = perMinute(3);
    const all = (index: number): number => sum(Array.from({ length: 3000 }, (_, n) => fleet.take(index, `${n}`, 3)));
    expect(all(0)).toBe(9000);
    fleet.clock.advance(10_000);
    expect(all(1)).toBe(0);
  });

  it('still limits clients that do not fit into the table, and evicts no other client for them', () => {
    const fleet = perMinute(1);
    const all = (): number => sum(Array.from({ length: 70_000 }, (_, n) => fleet.take(0, `${n}`)));
    expect([all(), all()]).toEqual([70_000, 0]);
    expect(fleet.crowded).toBeGreaterThan(0);
  });
});
