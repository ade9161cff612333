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

/** A cache that has resolved `web` to `old`. From then on, DNS answers `new` after `dns.ms`, or fails if `dns.fails`. */
async function afterFirstAnswer() {
  const dns = { ms: 0, fails: false, queries: -1 };
  const cache = new NameCache(async (fullName) => {
    const address = ++dns.queries === 0 ? 'old' : 'new';
    if (dns.ms > 0) await new Promise((resolve) => setTimeout(resolve, dns.ms));
    if (dns.fails) throw new LookupError(fullName, 'EAI_AGAIN', false);
    return { addresses: [{ address, family: 4 }], fullName };
  });
  await cache.resolve('web');
  const callAfter = async (ms: number, timeoutMs?: number) => {
    await vi.advanceTimersByTimeAsync(ms);
    const start = performance.now();
    const call = cache
      .resolve('web', timeoutMs)
      .then(({ addresses }) => ({ address: addresses[0]?.address, waited: performance.now() - start }));
    await vi.advanceTimersByTimeAsync(2000);
    return call;
  };
  return { cache, dns, callAfter };
}

it.each([
  { age: 20_000, dnsMs: 500, timeoutMs: undefined, expected: { address: 'old', waited: 250 } },
  { age: 45_000, dnsMs: 500, timeoutMs: undefined, expected: { address: 'new', waited: 500 } },
  { age: 45_000, dnsMs: 9000, timeoutMs: undefined, expected: { address: 'old', waited: 2000 } },
  { age: 45_000, dnsMs: 9000, timeoutMs: 1000, expected: { address: 'old', waited: 500 } },
])('waits for a DNS server that takes $dnsMs ms, with an answer of $age ms and the timeout $timeoutMs', async (row) => {
  const { dns, callAfter } = await afterFirstAnswer();
  dns.ms = row.dnsMs;
  expect(await callAfter(row.age, row.timeoutMs)).toEqual(row.expected);
});

it('lets only the first call wait for a silent DNS server, until that server has answered again', async () => {
  const { dns, callAfter } = await afterFirstAnswer();
  Object.assign(dns, { ms: 5000, fails: true });
  expect(await callAfter(45_000)).toEqual({ address: 'old', waited: 2000 });
  expect(await callAfter(0)).toEqual({ address: 'old', waited: 0 });
  expect(await callAfter(60_000)).toEqual({ address: 'old', waited: 250 });
  Object.assign(dns, { ms: 500, fails: false });
  await callAfter(60_000);
  expect(await callAfter(60_000)).toEqual({ address: 'new', waited: 500 });
});

it('asks once a second while connections fail, and only every ten seconds while they succeed', async () => {
  const { cache, dns } = await afterFirstAnswer();
  const queriesDuring5s = async (hasFailed: boolean): Promise<number> => {
    const before = dns.queries;
    for (let tenth = 0; tenth < 50; tenth++) {
      await vi.advanceTimersByTimeAsync(100);
      cache.noteConnection('web', hasFailed);
      await cache.resolve('web');
    }
    return dns.queries - before;
  };
  expect({ working: await queriesDuring5s(false), failing: await queriesDuring5s(true) }).toEqual({
    working: 0,
    failing: 5,
  });
  expect(await queriesDuring5s(false)).toBe(0);
});

it('tells that a name has left the address of an open connection, but not while DNS fails', async () => {
  const { cache, dns } = await afterFirstAnswer();
  const hasLeftLater = async (): Promise<boolean> => {
    await vi.advanceTimersByTimeAsync(10_000);
    cache.hasLeft('web', 'old');
    await vi.advanceTimersByTimeAsync(1);
    return cache.hasLeft('web', 'old');
  };
  dns.fails = true;
  expect(await hasLeftLater()).toBe(false);
  dns.fails = false;
  expect(await hasLeftLater()).toBe(true);
});

it.each<[string, (second: number, query: number) => string, number | null]>([
  ['has a new address', () => 'b', 31],
  ['gains an address', () => 'b a', null],
  ['gains an address, and then loses the first', (second) => (second < 60 ? 'a b' : 'b'), 81],
  [
    'gives two of its addresses, which a resolver keeps for a minute',
    (second) => ['a b', 'b c', 'c d', 'd a'][Math.floor(second / 60) % 4] ?? '',
    null,
  ],
  ['gives its addresses in turn', (_, query) => 'abc'.charAt(query % 3), null],
  ['changes its answer every 15 s', (second) => 'abcd'.charAt((second / 15) % 4), null],
  [
    'has shown that it rotates, and then does so slowly',
    (second) => (second % 600 < 15 ? 'b' : second % 600 < 40 ? 'a' : 'c'),
    null,
  ],
  ['has new addresses that rotate', (_, query) => 'bc'.charAt(query % 2), 913],
  ['gives one new answer before DNS fails', (_, query) => (query === 1 ? 'b' : 'fails'), null],
  ['is deleted', () => 'gone', null],
])('tells when a name has moved, if the name %s', async (_, answerAt, expected) => {
  let [second, queries] = [0, 0];
  const cache = new NameCache((name) => {
    const answer = second === 0 ? 'a' : answerAt(second, ++queries);
    if (answer === 'gone' || answer === 'fails')
      return Promise.reject(new LookupError(name, answer, answer === 'gone'));
    return Promise.resolve({ addresses: answer.split(' ').map((address) => ({ address, family: 4 })), fullName: name });
  });
  await cache.resolve('web');
  for (; second < 2000 && !cache.hasMoved('web', 'a'); second++) await vi.advanceTimersByTimeAsync(1000);
  expect(second < 2000 ? second : null).toBe(expected);
  expect(queries).toBeLessThan(300);
});

it.each([
  ['four addresses in turn, each for five minutes', 5, 'abcd'],
  ['two addresses in turn, each for twenty minutes', 20, 'ab'],
  ['three addresses in an uneven order', 5, 'abcabcbcbcabababc'],
])('ends no session after the first hour if a name gives %s', async (_, minutes, order) => {
  let [second, connectedTo, lastMove] = [0, 'a', 0];
  const address = (): string => order.charAt((second / 60 / minutes) % order.length);
  const cache = new NameCache((fullName) =>
    Promise.resolve({ addresses: [{ address: address(), family: 4 }], fullName }),
  );
  await cache.resolve('web');
  for (; second < 4 * 3600; second += 30) {
    if (cache.hasMoved('web', connectedTo)) [connectedTo, lastMove] = [address(), second];
    await vi.advanceTimersByTimeAsync(30_000);
  }
  expect(lastMove).toBeLessThan(3600);
});

it('follows a failover, and the failback half an hour later, within 40 s each', async () => {
  let address = 'a';
  const cache = new NameCache((fullName) => Promise.resolve({ addresses: [{ address, family: 4 }], fullName }));
  await cache.resolve('web');
  for (const next of ['b', 'a']) {
    const former = address;
    address = next;
    for (let second = 0; second < 40 && !cache.hasMoved('web', former); second++)
      await vi.advanceTimersByTimeAsync(1000);
    expect(cache.hasMoved('web', former)).toBe(true);
    await vi.advanceTimersByTimeAsync(30 * 60_000);
  }
});
