import { describe, expect, it } from 'vitest';
import { identityOf } from '#proxy/common/contract/units/identity.ts';
import { candidateIdentities } from './identities.ts';

const namesOf = (...pools: Record<string, unknown>[]): string[] => [
  ...candidateIdentities(
    pools.map((pool, index) => ({ path: `pools[${index}]`, role: `candidate#${index}`, pool })),
  ).values(),
];
const at = (host: string) => ({ servers: [{ url: `http://user:password@${host}/` }] });
const matching = (name: string, exact: string, host = 'a') => ({
  filter: { headers: { [name]: { exact } } },
  ...at(host),
});
const share = (permil: number, target: object) => ({ filter: { policy: 'random', permil }, ...target });

describe('a candidate pool', () => {
  it('keeps its identity when it moves, or gets other servers or another share', () => {
    const before = namesOf(matching('X-Version', 'two'), share(10, at('a')));
    const after = namesOf(share(500, at('b')), matching('X-Version', 'three'), matching('X-Version', 'two', 'b'));
    expect(before).toEqual([expect.stringMatching(/^candidate:x-version-[\da-f]{6}$/), 'candidate:random']);
    expect([after[2], after[0]]).toEqual(before);
    expect(before).not.toContain(after[1]);
  });

  it('has nothing of a cookie in its identity, not even a digest', () => {
    expect(namesOf(matching('Cookie', 'beta=1'))).toEqual(['candidate:cookie']);
  });

  it('differs from its neighbours by what it calls, and otherwise by a number', () => {
    const pools = [share(1, { service: { name: 'v2' } }), share(1, at('a')), share(1, at('b')), share(1, at('b'))];
    expect(namesOf(...pools)).toEqual(['v2', 'a', 'b', 'b:2'].map((end) => `candidate:random:${end}`));
  });
});

it.each([
  ['upstream/shop/app/proxy/pools[2]', { title: 'proxy#main' }, 'upstream/shop/app/proxy/main'],
  ['upstream/shop/app/proxy/pools[2].standby', { title: 'proxy#standby' }, 'upstream/shop/app/proxy/main.standby'],
  ['rule/HTTPServer/shop/web/3', { hosts: [{ kind: 'suffix', value: '.a.io' }] }, 'rule/HTTPServer/shop/web/*.a.io'],
  ['rule/HTTPServer/shop/web/3', null, 'rule/HTTPServer/shop/web/*'],
  ['upstream/Ingress/shop/web/app/80/proxy/pools[0]', { title: 'proxy#main' }, null],
  ['upstream/shop/app/proxy/mirrorPool', { title: 'proxy#mirror' }, null],
  ['rule/Ingress/shop/web/a.io', { hosts: [] }, null],
])('derives the identity of %s from %j', (name, content, identity) => {
  expect(identityOf({ name, content })).toBe(identity ?? name);
});
