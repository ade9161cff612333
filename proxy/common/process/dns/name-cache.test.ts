import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { codeOf } from '../../primitives/errors.ts';
import { LookupError } from '../../primitives/net/resolver.ts';
import { maxCachedNames, NameCache } from './name-cache.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Each query takes the next of the `answers`. Returns what calls get that are `seconds` apart. */
async function results(
  method: 'resolve' | 'tryResolve',
  answers: string[],
  seconds: number,
  calls: number,
): Promise<string> {
  const cache = new NameCache((name) => {
    const address = answers.shift() ?? 'silent';
    if (address === 'silent') return new Promise(() => {});
    if (address === 'gone' || address === 'fails')
      return Promise.reject(new LookupError(name, address, address === 'gone'));
    return Promise.resolve({ addresses: [{ address, family: 4 }], fullName: name });
  });
  const found: string[] = [];
  while (found.length < calls) {
    const result = cache[method]('web').then((resolved) => resolved?.addresses[0]?.address ?? 'none', codeOf);
    await vi.advanceTimersByTimeAsync(seconds * 1000);
    found.push(await result);
  }
  return found.join(' ');
}

it.each([
  ['uses an answer for ten seconds', 'resolve', 'a b', 4, 'a a a b'],
  ['keeps an answer while DNS fails or is silent', 'resolve', 'a fails fails silent', 60, 'a a a a a'],
  ['drops an answer after 30 s of NXDOMAIN', 'resolve', 'a gone gone gone b', 15, 'a a a gone b'],
  ['counts those 30 s anew after another failure', 'resolve', 'a gone fails gone gone', 15, 'a a a a a'],
  ['drops an old answer at the first NXDOMAIN', 'resolve', 'a gone', 3600, 'a gone'],
  ['finds a new name at once', 'resolve', 'gone a', 1, 'gone a'],
  ['remembers that an optional name has no answer', 'tryResolve', 'gone a', 4, 'none none none a'],
  ['gives up on an optional name', 'tryResolve', 'silent', 2, 'none none'],
] as const)('%s', async (...[, method, answers, seconds, expected]) => {
  expect(await results(method, answers.split(' '), seconds, expected.split(' ').length)).toBe(expected);
});

it('reports its size, which stops at the limit', async () => {
  const cache = new NameCache((fullName) => Promise.resolve({ addresses: [], fullName }));
  const sizes: number[] = [];
  cache.watchSize((names) => sizes.push(names));
  for (let n = 0; n <= maxCachedNames; n++) await cache.resolve(`host-${n}`);
  expect([sizes[0], sizes[1], sizes.at(-1)]).toEqual([0, 1, maxCachedNames]);
});
