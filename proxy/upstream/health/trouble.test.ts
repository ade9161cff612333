import { expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { PoolTrouble } from './trouble.ts';

/** Each letter is a call to that server, and an upper-case letter is a failure. A dot is a pause of a minute. */
function play(calls: string, trouble = new PoolTrouble()): PoolTrouble {
  const clock = { time: 0, now: () => clock.time };
  for (const letter of calls) {
    const server = letter.toLowerCase();
    if (letter === '.') clock.time += 60_000;
    else trouble.ended(trouble.nextCall(), server, letter === server ? 'succeeded' : 'failed', clock);
  }
  return trouble;
}

it.each([
  ['all fail', 'abc', 'abcABCA', true],
  ['half of the others fail, and the rest are not called', 'abc', 'ABA', true],
  ['the failures reach one server later', 'abc', 'ABcABCA', true],
  ['a few requests still succeed', 'abc', 'ABCABCAbCABcA', true],
  ['all fail in a quiet pool', 'abc', 'A.B.C.A', true],
  ['the only server fails', 'a', 'aA', true],
  ['one of two fails', 'ab', 'AbAbA', false],
  ['a hash sends all calls to it', 'abc', 'AAAAA', false],
  ['most fail, but one works', 'abcd', 'ABCdABCA', false],
  ['the other server fails now and then', 'ab', 'AbABAbA', false],
  ['the other server failed long ago', 'ab', 'B.AA', false],
  ['the other failing servers are ejected', 'ad', 'BCA', false],
  ['the others have recovered', 'ab', `${'AB'.repeat(50)}${'bA'.repeat(5)}`, false],
])('judges the trouble of a server if %s', (_, usable, calls, isCommon) => {
  expect(play(calls).isCommon('a', new Set(usable))).toBe(isCommon);
});

it('ignores the success of a call that began before the trouble', () => {
  const trouble = new PoolTrouble();
  const slow = trouble.nextCall();
  play('AB', trouble).ended(slow, 'c', 'succeeded', { now: () => 0 });
  expect(trouble.isCommon('a', new Set('abc'))).toBe(true);
});

it('sees no common trouble in one timeout of a single server that has answered later calls', () => {
  const trouble = new PoolTrouble();
  const slow = trouble.nextCall();
  play('aa', trouble).ended(slow, 'a', 'failed', { now: () => 0 });
  expect(trouble.isCommon('a', new Set('a'))).toBe(false);
});

it('never excuses a minority of the servers, in any order of calls', async () => {
  const calls = fc.array(fc.constantFrom('A', 'B', 'c', 'd', 'e', '.'), { maxLength: 60 });
  await fc.assert(
    fc.property(calls, (order) => {
      expect(play(order.join('')).isCommon('a', new Set('abcde'))).toBe(false);
    }),
  );
});

it('forgets servers that are gone', () => {
  const trouble = play('AB');
  trouble.retain(new Set('c'));
  expect(trouble.some).toBe(false);
});
