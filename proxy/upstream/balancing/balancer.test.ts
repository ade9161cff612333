import { describe, expect, it } from 'vitest';
import { makeRequest } from '#test/support/harness/upstream-call.ts';
import { type BalancerPolicy, balancers, createBalancer } from './balancer.ts';

const request = makeRequest();

function targets(...weights: number[]): { name: string; weight: number }[] {
  return weights.map((weight, index) => ({ name: `t${index}`, weight }));
}

/** A small deterministic generator, good enough for shares. */
function seeded(): () => number {
  let state = 42;
  return () => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return state / 0x100000000;
  };
}

function shares(policy: BalancerPolicy, set: { name: string; weight: number }[], count: number): Map<string, number> {
  const balancer = createBalancer(policy, set, { random: seeded(), position: 0 });
  const counts = new Map<string, number>();
  for (let i = 0; i < count; i++) {
    const name = balancer.pick(request)?.name ?? 'none';
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return counts;
}

describe.each(Object.keys(balancers) as BalancerPolicy[])('any balancer: %s', (policy) => {
  it('returns nothing when there is no target', () => {
    expect(createBalancer(policy, [], { random: seeded(), position: 0 }).pick(request)).toBe(null);
  });

  it('returns the only target, even if its weight is 0', () => {
    expect(shares(policy, targets(0), 10)).toEqual(new Map([['t0', 10]]));
  });

  it('returns only targets of the set, and all of them over many requests', () => {
    const counts = shares(policy, targets(1, 1, 1), 300);
    expect([...counts.keys()].sort()).toEqual(['t0', 't1', 't2']);
  });

  it('distributes equally when no weight is stated or all are 0', () => {
    for (const weight of [-1, 0]) {
      const counts = shares(policy, targets(weight, weight, weight), 3000);
      for (const count of counts.values()) expect(Math.abs(count - 1000)).toBeLessThan(150);
    }
  });

  it('survives the largest value that random can return', () => {
    const balancer = createBalancer(policy, targets(1, 2), { random: () => 1 - 2 ** -53, position: 0 });
    expect(balancer.pick(request)).not.toBe(null);
  });
});

describe('round robin', () => {
  it('starts with the first target and continues in order', () => {
    const balancer = createBalancer('roundRobin', targets(-1, -1, -1), { random: seeded(), position: 0 });
    expect([0, 1, 2, 3].map(() => balancer.pick(request)?.name)).toEqual(['t0', 't1', 't2', 't0']);
  });

  it('continues where the previous balancer stopped', () => {
    const before = createBalancer('roundRobin', targets(-1, -1, -1), { random: seeded(), position: 0 });
    before.pick(request);
    const after = createBalancer('roundRobin', targets(-1, -1), { random: seeded(), position: before.position });
    expect(after.pick(request)?.name).toBe('t1');
  });
});

describe('weighted random', () => {
  it('follows the weights and skips weight 0', () => {
    const counts = shares('weightedRandom', targets(10, 0, 30), 4000);
    expect(counts.has('t1')).toBe(false);
    expect(Math.abs((counts.get('t2') ?? 0) - 3000)).toBeLessThan(150);
  });
});

it.each(['weightedRoundRobin', 'leastRequest'] as const)('%s interleaves idle targets by their weights', (policy) => {
  const balancer = createBalancer(policy, targets(5, 1, 1, 0), { random: seeded(), position: 0 });
  expect(Array.from({ length: 14 }, () => balancer.pick(request)?.name[1]).join('')).toBe('0010200'.repeat(2));
});

it.each([
  ['random', [1, 1, 1, 1, 1]],
  ['weightedRandom', [1, 2, 3, 4, 10]],
] as const)('%s passes a chi-squared test with the weights %j', (policy, weights) => {
  const counts = shares(policy, targets(...weights), 100_000);
  const total = weights.reduce((sum: number, weight) => sum + weight, 0);
  const deviations = weights.map((weight, index) => {
    const expected = (100_000 * weight) / total;
    return ((counts.get(`t${index}`) ?? 0) - expected) ** 2 / expected;
  });
  // p > 0.001 with four degrees of freedom.
  expect(deviations.reduce((sum, deviation) => sum + deviation)).toBeLessThan(18.47);
});

describe('least requests', () => {
  const loaded = (count: number) => Array.from({ length: count }, () => ({ weight: 1, load: { active: 0 } }));
  const activeAt = ({ load }: { load: { active: number } }) => load.active;

  it('keeps queues short in a pool that it only samples, while requests end at random', () => {
    const [set, random] = [loaded(1000), seeded()];
    const balancer = createBalancer('leastRequest', set, { random, position: 0, activeAt });
    const inProgress: (typeof set)[number][] = [];
    let maxActive = 0;
    for (let i = 0; i < 10_000; i++) {
      const target = balancer.pick(request);
      if (target === null) throw new Error('no target');
      maxActive = Math.max(maxActive, ++target.load.active);
      if (inProgress.push(target) < set.length) continue;
      for (const { load } of inProgress.splice(Math.floor(random() * set.length), 1)) load.active--;
    }
    // Two choices give ln ln N / ln 2, which is 2.8.
    expect(maxActive).toBeLessThanOrEqual(3);
  });

  it('gives a server that is ten times slower at most 15 % of its fair share', () => {
    const set = loaded(5);
    const balancer = createBalancer('leastRequest', set, { random: seeded(), position: 0, activeAt });
    const ends = new Map<number, typeof set>();
    let slow = 0;
    for (let time = 0; time < 10_000; time++) {
      for (const { load } of ends.get(time) ?? []) load.active--;
      const target = balancer.pick(request);
      if (target === null) throw new Error('no target');
      target.load.active++;
      if (target === set[0]) slow++;
      const end = time + (target === set[0] ? 200 : 20);
      ends.set(end, [...(ends.get(end) ?? []), target]);
    }
    expect(slow).toBeLessThanOrEqual(0.15 * 2000);
  });
});
