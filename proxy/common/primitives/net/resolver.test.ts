import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { type Addresses, createResolver, LookupError } from './resolver.ts';

/** A fake DNS that answers when the test tells it to. */
class FakeDns {
  readonly asked: string[] = [];
  private open: { name: string; resolve: (found: readonly string[]) => void; reject: (error: Error) => void }[] = [];

  readonly lookup = (name: string): Promise<readonly string[]> => {
    this.asked.push(name);
    return new Promise((resolve, reject) => this.open.push({ name, resolve, reject }));
  };

  get running(): number {
    return this.open.length;
  }

  /** Answers all pending queries from the table. A name that is not in the table does not resolve. */
  async answer(table: Record<string, readonly string[]>, failure = new Error('ENOTFOUND')): Promise<void> {
    for (const question of this.open.splice(0)) {
      const found = table[question.name];
      if (found === undefined) question.reject(failure);
      else question.resolve(found);
    }
    await settle();
  }
}

function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function setUp(concurrency = 8) {
  const clock = new FakeClock();
  const dns = new FakeDns();
  const changes: Addresses[] = [];
  const failures: string[] = [];
  const resolver = createResolver({
    lookup: dns.lookup,
    timer: clock.timer,
    changed: (names) => changes.push(names),
    failing: (name, reason) => failures.push(`${name}: ${reason}`),
    concurrency,
  });
  return { clock, dns, changes, failures, resolver };
}

describe('the resolver', () => {
  it('reports all names once they have been looked up, including those that do not resolve', async () => {
    const { dns, resolver, changes } = setUp();
    const used = resolver.use(['a.test', 'b.test']);
    await settle();
    await dns.answer({ 'a.test': ['10.0.0.1', '10.0.0.2'] });
    expect(await used).toEqual({ 'a.test': ['10.0.0.1', '10.0.0.2'], 'b.test': [] });
    expect(changes).toEqual([{ 'a.test': ['10.0.0.1', '10.0.0.2'] }, { 'b.test': [] }]);
    resolver.dispose();
  });

  it('queries again every ten seconds and reports only changes', async () => {
    const { clock, dns, resolver, changes } = setUp();
    void resolver.use(['a.test']);
    await dns.answer({ 'a.test': ['10.0.0.1', '10.0.0.2'] });
    changes.length = 0;
    clock.advance(10_000);
    await dns.answer({ 'a.test': ['10.0.0.2', '10.0.0.1'] });
    expect(changes).toEqual([]);
    clock.advance(10_000);
    await dns.answer({ 'a.test': ['10.0.0.3'] });
    expect(changes).toEqual([{ 'a.test': ['10.0.0.3'] }]);
    expect(dns.asked.length).toBe(3);
    resolver.dispose();
  });

  it('keeps the last good addresses while DNS fails or returns no addresses', async () => {
    const { clock, dns, resolver, changes } = setUp();
    void resolver.use(['a.test']);
    await dns.answer({ 'a.test': ['10.0.0.1'] });
    changes.length = 0;
    clock.advance(10_000);
    await dns.answer({});
    clock.advance(10_000);
    await dns.answer({ 'a.test': [] });
    expect(changes).toEqual([]);
    expect(resolver.current()).toEqual({ 'a.test': ['10.0.0.1'] });
    resolver.dispose();
  });

  it('reports the first NXDOMAIN, and drops the addresses after 30 s without another answer', async () => {
    const { clock, dns, resolver } = setUp();
    void resolver.use(['a.test']);
    await dns.answer({ 'a.test': ['10.0.0.1'] });
    const seen: (boolean | undefined)[] = [];
    for (const isGone of [true, false, true, true, true, true]) {
      clock.advance(10_000);
      await dns.answer({}, new LookupError('a.test', 'ENOTFOUND', isGone));
      seen.push([...resolver.unresolved()][0]?.hasAddresses);
    }
    expect(seen).toEqual([true, undefined, true, true, true, false]);
    expect(resolver.current()).toEqual({ 'a.test': [] });
    resolver.dispose();
  });

  it('reports once that a name does not resolve, and once that it resolves again', async () => {
    const { clock, dns, resolver, failures } = setUp();
    void resolver.use(['a.test']);
    for (const table of [{}, { 'a.test': [] }, { 'a.test': ['10.0.0.1'] }, { 'a.test': ['10.0.0.1'] }, {}]) {
      await dns.answer(table);
      clock.advance(10_000);
    }
    expect(failures).toEqual(['a.test: Error: ENOTFOUND', 'a.test: null', 'a.test: Error: ENOTFOUND']);
    resolver.dispose();
  });

  it('limits concurrent queries, stops counting unanswered ones, and sends no duplicates', () => {
    const { clock, dns, resolver } = setUp(2);
    const names = ['a.test', 'b.test', 'c.test', 'd.test', 'e.test'];
    void resolver.use(names);
    expect(dns.running).toBe(2);
    clock.advance(250);
    expect(dns.running).toBe(4);
    clock.advance(30_000);
    expect(dns.asked).toEqual(names);
    resolver.dispose();
  });

  it('asks for a new name before it refreshes the known ones', async () => {
    const { clock, dns, resolver } = setUp(1);
    const names = ['a.test', 'b.test'];
    void resolver.use(names);
    for (const name of names) await dns.answer({ [name]: ['10.0.0.1'] });
    clock.advance(10_000);
    void resolver.use([...names, 'new.test']);
    clock.advance(250);
    expect(dns.asked.slice(2)).toEqual(['a.test', 'new.test']);
    resolver.dispose();
  });

  it('forgets names that are no longer used, even while their query is pending', async () => {
    const { clock, dns, resolver, changes } = setUp();
    void resolver.use(['a.test']);
    await resolver.use([]);
    await dns.answer({ 'a.test': ['10.0.0.1'] });
    expect(changes).toEqual([]);
    expect(resolver.current()).toEqual({});
    clock.advance(20_000);
    expect(dns.running).toBe(0);
    resolver.dispose();
  });
});

describe('a name whose server cannot be reached', () => {
  async function resolved() {
    const parts = setUp();
    void parts.resolver.use(['a']);
    await parts.dns.answer({ a: ['10.0.0.1'] });
    return parts;
  }

  it('is looked up at once, and once more after the pause if further failures were reported', async () => {
    const { resolver, dns, clock } = await resolved();
    for (const name of ['a', 'a', 'a', 'unused']) resolver.recheck(name);
    await dns.answer({ a: ['10.0.0.1'] });
    clock.advance(1000);
    await dns.answer({ a: ['10.0.0.2'] });
    clock.advance(5000);
    expect({ asked: dns.asked, current: resolver.current() }).toEqual({
      asked: ['a', 'a', 'a'],
      current: { a: ['10.0.0.2'] },
    });
  });

  it('does not lose its addresses earlier because DNS denies it more often', async () => {
    const { resolver, dns, clock } = await resolved();
    for (let second = 0; second < 25; second++) {
      resolver.recheck('a');
      await dns.answer({}, new LookupError('a', 'ENOTFOUND', true));
      clock.advance(1000);
    }
    expect(resolver.current()).toEqual({ a: ['10.0.0.1'] });
  });
});
