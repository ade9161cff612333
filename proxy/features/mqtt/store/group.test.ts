import { describe, expect, it } from 'vitest';
import { Group, RANK } from './group.ts';

function absentGroup(size: number): Group<number> {
  const group = new Group<number>();
  for (let member = 0; member < size; member++) {
    group.add(member);
    group.setConnected(member, false);
  }
  return group;
}

describe('a shared subscription', () => {
  it.each([
    ['offline', 1],
    ['full', 32],
  ] as const)('has 1,000 members that are %s, and tries %i of them', (rank, expected) => {
    let tried = 0;
    expect(absentGroup(1000).choose(() => (tried++, RANK[rank]))).toBe(0);
    expect(tried).toBe(expected);
  });

  it('finds the one member that is connected', () => {
    const group = absentGroup(1000);
    group.setConnected(700, true);
    expect(group.choose((member) => (member === 700 ? RANK.busy : RANK.offline))).toBe(700);
  });

  it.each(['offline', 'full'] as const)('gives a turn to each remaining member that is %s', (rank) => {
    const group = absentGroup(6);
    for (const member of [1, 5, 4]) group.delete(member);
    expect(new Set([1, 2, 3].map(() => group.choose(() => RANK[rank])))).toEqual(new Set([0, 2, 3]));
  });
});
