import { describe, expect, it } from 'vitest';
import type { KeyPart } from '#proxy/common/contract/units/balancing.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { fc } from '#test/support/property.ts';
import { makeRequest } from '#test/support/harness/upstream-call.ts';
import { createBalancer } from './balancer.ts';
import { createConsistentHash, createModuloHash, Rendezvous } from './hashing.ts';
import type { UpstreamRequest } from '../upstream.ts';

const targetsOf = (weights: number[]) => weights.map((weight, index) => ({ id: `10.0.0.${index}:80`, weight }));

describe('rendezvous hashing', () => {
  it('ignores the order of targets, and moves only the keys of a target that leaves', async () => {
    const weights = fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 2, maxLength: 12 });
    await fc.assert(
      fc.property(weights, fc.string(), (configured, key) => {
        const targets = targetsOf(configured);
        const chosen = new Rendezvous(targets).find(key);
        for (const gone of targets.filter((target) => target !== chosen)) {
          expect(new Rendezvous(targets.filter((target) => target !== gone).toReversed()).find(key)).toBe(chosen);
        }
      }),
    );
  });

  it.each([[[1, 1, 1, 1, 1]], [[1, 2, 3, 4, 10]]])('spreads similar keys by the weights %j', (weights) => {
    const targets = targetsOf(weights);
    const hash = new Rendezvous(targets);
    const chosen = Array.from({ length: 100_000 }, (_, index) => hash.find(`user-${index}`));
    const total = weights.reduce((sum, weight) => sum + weight);
    const chiSquared = targets.reduce((sum, target) => {
      const expected = (chosen.length * target.weight) / total;
      return sum + (chosen.filter((each) => each === target).length - expected) ** 2 / expected;
    }, 0);
    // p > 0.001 with four degrees of freedom.
    expect(chiSquared).toBeLessThan(18.47);
  });
});

it.each<[KeyPart['source'], (key: string, noise: number) => Partial<UpstreamRequest>]>([
  ['header', (key, noise) => ({ headers: HeaderList.of(['K', key], ['L', `${noise}`]) })],
  ['cookie', (key, noise) => ({ headers: HeaderList.of(['Cookie', `kk=${noise}; k=${key}`]) })],
  ['query', (key, noise) => ({ target: `/${noise}?x=%${noise}&k=${key}` })],
  ['path', (key, noise) => ({ target: `${key}?${noise}` })],
  ['uri', (key, noise) => ({ target: key, authority: `${noise}` })],
  ['host', (key, noise) => ({ authority: `${key}:${noise}` })],
])('hashes only the %s, and spreads requests without it', (source, request) => {
  const targets = targetsOf([1, 1, 1]);
  const keyless = createBalancer('roundRobin', targets, { random: () => 0, position: 0 });
  for (const createHash of [createConsistentHash, createModuloHash]) {
    const balancer = createHash(targets, [{ source, name: 'k' }], keyless);
    const reached = (key: (index: number) => string): number =>
      new Set(Array.from({ length: 50 }, (_, index) => balancer.pick(makeRequest(request(key(index), index))))).size;
    const servers = { oneKey: reached(() => 'a'), manyKeys: reached(String), noKey: reached(() => '') };
    expect(servers).toEqual({ oneKey: 1, manyKeys: 3, noKey: 3 });
  }
});
