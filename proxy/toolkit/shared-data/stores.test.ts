import { describe, expect, it } from 'vitest';
import { fleetTopics, mergeValues, readValues } from '#proxy/common/contract/reports/fleet-topics.ts';
import { dataLimits, type DataMessage, type TableRequest } from '#proxy/common/contract/reports/shared-data.ts';
import { fc } from '#test/support/property.ts';
import { sum } from './numbers.ts';
import { DataStores } from './stores.ts';
import { changes, createTableMemory, DataTable } from './table.ts';

const request: TableRequest = { unit: 'pipeline/shop/sale', filter: 'wasm', version: '', values: {} };

class Fleet {
  now = 1_800_000_000_000;
  readonly proxies: Proxy[] = [];
  private started = 0;

  start(values = {}): Proxy {
    const proxy = new Proxy(this, `proxy${this.started++}`, { ...request, values });
    this.proxies.push(proxy);
    return proxy;
  }

  /** Merges reports as operators do. */
  round(senders = this.proxies, receivers = this.proxies): void {
    this.now += 200;
    const topic = fleetTopics.data;
    const parts = senders.map(({ stores }) => ({
      values: readValues(topic, JSON.parse(JSON.stringify(stores.report()))) ?? expect.fail('an invalid report'),
      ageMs: 0,
    }));
    const { values } = mergeValues(topic, parts);
    for (const { stores } of receivers) stores.receive(values as Record<string, DataMessage>);
  }

  settle(rounds = 30): void {
    for (let i = 0; i < rounds; i++) this.round();
  }

  values(key: string): string[] {
    return this.proxies.map(({ table }) => table.get(key));
  }
}

class Proxy {
  readonly stores: DataStores;
  readonly table: DataTable;

  constructor(fleet: Fleet, proxy: string, first: TableRequest) {
    this.stores = new DataStores({ proxy, isShared: true, now: () => fleet.now, wallClock: () => fleet.now });
    this.table = this.open(first);
  }

  open(other: Partial<TableRequest>): DataTable {
    const memory = this.stores.open({ ...request, ...other });
    if (typeof memory === 'string') throw new Error(memory);
    return new DataTable(memory);
  }

  add(key: string, amount: number): void {
    this.table.update(key, changes.added, (value) => sum(value, String(amount)));
  }

  put(key: string, value: string | null): void {
    this.table.update(key, changes.put, () => value);
  }
}

describe('shared data', () => {
  it.each([0, 20, 5000])('has finished arriving at a new proxy once it has all %i keys', (keys) => {
    const fleet = new Fleet();
    const first = fleet.start();
    for (let key = 0; key < keys; key++) first.put(`customer-${key}`, '1');
    fleet.settle(100);
    const { stores } = fleet.start();
    const isArriving = () => stores.all().some((store) => stores.isArriving(store));
    let rounds = 0;
    for (; isArriving() && rounds < 200; rounds++) fleet.round();
    expect(stores.all()[0]?.replica.all()).toHaveLength(keys);
    expect(rounds).toBeLessThan(keys > 1000 ? 50 : 12);
  });

  it('loses no add, whichever reports and results are lost', async () => {
    const step = fc.record({
      amounts: fc.array(fc.integer({ min: -5, max: 50 }), { minLength: 3, maxLength: 3 }),
      senders: fc.subarray([0, 1, 2]),
      receivers: fc.subarray([0, 1, 2]),
    });
    const converges = fc.property(fc.array(step, { minLength: 1, maxLength: 20 }), (steps) => {
      const fleet = new Fleet();
      const proxies = [fleet.start(), fleet.start(), fleet.start()];
      const some = (indexes: number[]): Proxy[] => proxies.filter((_, i) => indexes.includes(i));
      for (const { amounts, senders, receivers } of steps) {
        amounts.forEach((amount, i) => proxies[i]?.add('n', amount));
        fleet.round(some(senders), some(receivers));
      }
      fleet.settle();
      const total = String(steps.flatMap(({ amounts }) => amounts).reduce((a, b) => a + b));
      expect(fleet.values('n')).toEqual([total, total, total]);
    });
    await fc.assert(converges, { numRuns: 25 });
  });

  it('agrees on puts and deletions, whichever reports and results are lost', async () => {
    const step = fc.tuple(
      fc.nat(2),
      fc.constantFrom('a', 'b'),
      fc.constantFrom(null, null, 'x', 'y'.repeat(99)),
      fc.subarray([0, 1, 2]),
    );
    const converges = fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const fleet = new Fleet();
      const proxies = [fleet.start(), fleet.start(), fleet.start()];
      const model = { a: '', b: '' };
      for (const [index, key, value, receivers] of steps) {
        if (value !== null || proxies[index]?.table.get(key) !== '') model[key] = value ?? '';
        proxies[index]?.put(key, value);
        fleet.round(
          proxies,
          proxies.filter((_, i) => receivers.includes(i)),
        );
      }
      fleet.settle(60);
      const expected = [model.a, model.b, Object.values(model).filter(Boolean).length];
      for (const { table } of proxies) expect([table.get('a'), table.get('b'), table.keys]).toEqual(expected);
    });
    await fc.assert(converges, { numRuns: 25 });
  });

  it.each([100, Infinity])('does not fill up with deleted keys if changes are collected every %d keys', (period) => {
    const proxy = new Fleet().start();
    const keyOf = (i: number): string => String(i).padEnd(period === 100 ? 2000 : 0);
    const count = period === 100 ? 5000 : 50_000;
    for (let i = 0; i < count; i++) {
      proxy.put(keyOf(i), `value ${i}`);
      if (i % 1000 !== 50) proxy.put(keyOf(i - 50), null);
      if (i % period === 0) proxy.stores.sweep(() => true);
    }
    const replica = proxy.stores.all()[0]?.replica;
    const left = 50 + count / 1000;
    expect([proxy.table.keys, Object.keys(replica?.texts() ?? {}).length, proxy.table.get(keyOf(3000))]).toEqual([
      left,
      left,
      'value 3000',
    ]);
    expect(replica?.all().length).toBeLessThan(count / 2);
  });

  it('keeps the later put, with the adds that were made to it', () => {
    const fleet = new Fleet();
    const [a, b] = [fleet.start(), fleet.start()];
    a.put('n', '5');
    a.add('n', 1);
    fleet.round([a], []);
    b.put('n', '100');
    fleet.round();
    a.add('n', 0.5);
    b.add('n', 1);
    fleet.round();
    expect(fleet.values('n')).toEqual(['101.5', '101.5']);
  });

  it('reaches a new proxy, although it needs many reports, and then only summaries are sent', () => {
    const fleet = new Fleet();
    const old = fleet.start();
    for (let i = 0; i < 1500; i++) old.put(`id/${i}`, `\xff\0${i}`);
    old.put('large', '\0'.repeat(dataLimits.valueBytes));
    fleet.settle(10);
    const fresh = fleet.start();
    fleet.settle(10);
    expect([fresh.table.countKeys('id/'), fresh.table.get('id/7'), fresh.table.get('large').length]).toEqual([
      1500,
      '\xff\x007',
      dataLimits.valueBytes,
    ]);
    fleet.settle();
    expect([old, fresh].flatMap(({ stores }) => Object.values(stores.report()).filter((one) => 'key' in one))).toEqual(
      [],
    );
  });

  it('keeps a counter exact and small while proxies come and go for weeks', () => {
    const fleet = new Fleet();
    fleet.start();
    for (let restarts = 0; restarts < 80; restarts++) {
      const next = fleet.start();
      next.add('n', 1);
      fleet.settle(3);
      fleet.proxies.shift();
      fleet.now += 6 * 3_600_000;
    }
    expect(fleet.values('n')).toEqual(['80']);
    expect(fleet.proxies[0]?.stores.all()[0]?.replica.all()[0]?.parts.length).toBeLessThan(20);
  });

  it('stays deleted when a proxy that missed the deletion comes back', () => {
    const fleet = new Fleet();
    const [a, b] = [fleet.start({ limit: '3' }), fleet.start({ limit: '3' })];
    a.put('id/ada', 'true');
    fleet.settle();
    expect(b.table.countKeys('id/')).toBe(1);
    a.stores.all()[0]?.replica.clear();
    fleet.round([a], [a]);
    fleet.settle();
    expect([a.table.countKeys('id/'), b.table.countKeys('id/'), ...fleet.values('limit')]).toEqual([0, 0, '3', '3']);
  });

  it('takes a value from the spec initially and when it changes, but not again with each proxy', () => {
    const fleet = new Fleet();
    const [a, b] = [fleet.start({ n: '10' }), fleet.start({ n: '10' })];
    a.add('n', 1);
    b.add('n', 1);
    fleet.round();
    expect(fleet.values('n')).toEqual(['12', '12']);
    a.open({ values: { n: '100' } });
    a.add('n', 1);
    fleet.round();
    b.open({ values: { n: '100' } });
    fleet.start({ n: '100' });
    fleet.settle();
    expect(fleet.values('n')).toEqual(['101', '101', '101']);
  });

  it('belongs to one filter of one namespace', () => {
    const fleet = new Fleet();
    const [a, b] = [fleet.start(), fleet.start()];
    const others = [{ unit: 'pipeline/other/sale' }, { unit: 'pipeline/shop/other' }, { filter: 'other' }];
    const tables = [a, b].flatMap((proxy) => others.map((other) => proxy.open(other)));
    a.put('token', 'private');
    fleet.settle();
    expect([b.table.get('token'), ...tables.map((table) => table.get('token'))]).toEqual([
      'private',
      ...tables.map(() => ''),
    ]);
  });

  it('does not let a busy filter delay another filter', () => {
    const fleet = new Fleet();
    const [a, b] = [fleet.start(), fleet.start()];
    const [from, to] = [a.open({ filter: 'quiet' }), b.open({ filter: 'quiet' })];
    for (let i = 0; i < 100; i++) a.put(`k${i}`, 'x'.repeat(20_000));
    from.update('k', changes.put, () => 'v');
    fleet.round();
    expect(to.get('k')).toBe('v');
  });

  it('is limited per namespace, and is removed an hour after its filter', () => {
    const fleet = new Fleet();
    const proxy = fleet.start();
    for (let i = 1; i < dataLimits.storesPerTenant; i++) proxy.open({ filter: `f${i}` });
    expect(() => proxy.open({ filter: 'more' })).toThrow('at most 64 filters of a namespace');
    proxy.open({ unit: 'pipeline/other/sale' });
    fleet.now += dataLimits.keepMs + 1;
    proxy.stores.sweep(({ filter }) => filter === 'wasm');
    expect(proxy.stores.all()).toHaveLength(2);
  });
});

describe('a table', () => {
  it('keeps all values while they change in size', () => {
    const table = new DataTable(createTableMemory());
    const expected = new Map<string, string>();
    for (let i = 0; i < 3000; i++) {
      const key = `k${i % 97}`;
      expected.set(
        key,
        table.update(key, changes.put, () => String(i % 10).repeat((i * 7919) % 30_000)),
      );
    }
    for (const [key, value] of expected) expect(table.get(key) === value, key).toBe(true);
  });

  it('refuses new keys when it is full, and still updates existing keys', () => {
    const table = new DataTable(createTableMemory());
    for (let i = 0; i < dataLimits.keys; i++) table.update(`k${i}`, changes.put, () => '1');
    expect(() => table.update('more', changes.put, () => '1')).toThrow('the shared data is full');
    expect(table.update('k1', changes.added, (value) => sum(value, '1'))).toBe('2');
  });
});
