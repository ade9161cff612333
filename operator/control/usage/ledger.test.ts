// The ledger with the tables of real proxies, over a network and a clock that the tests control.

import { expect, it } from 'vitest';
import { maxMessageBytes, maxReportBytes } from '#proxy/common/contract/messages.ts';
import {
  budgetIdOf,
  ledgers,
  type LedgerTopic,
  type BudgetLimits,
  type LedgerReport,
} from '#proxy/common/contract/reports/budgets.ts';
import { BudgetExchange } from '#proxy/limits/usage/budget-exchange.ts';
import { budgetKey, BudgetTable, type Settle } from '#proxy/limits/usage/budget-table.ts';
import { fc } from '#test/support/property.ts';
import { Ledger } from './ledger.ts';
import { readUsage } from './read-usage.ts';
import { storedExchange } from '#proxy/limits/usage/stored-format.ts';

const shop = budgetIdOf('default/models', 'shop');
const daily = { day: 100 };

function startProxy(topic: LedgerTopic, now: () => number) {
  const table = new BudgetTable(
    topic,
    (_, words) => ({ words: new Int32Array(new SharedArrayBuffer(4 * words)) }),
    now,
  );
  table.want();
  const spend = (tokens: number, limits: BudgetLimits = {}, budget = shop) => {
    const outcome = table.reserve(budgetKey(budget), limits, 1);
    if (typeof outcome !== 'function')
      return typeof outcome === 'string' ? outcome : `${outcome.period.name} ${outcome.resetMs ?? 'reserved'}`;
    outcome(tokens);
    return 'ok';
  };
  return { table, spend, exchange: new BudgetExchange(table) };
}

class Fleet {
  time = Date.parse('2028-02-28T23:58:30Z');
  readonly now = () => this.time;
  clockError = 0;
  readonly wallClock = () => this.time + this.clockError;
  readonly removed = new Set<string>();
  /** The name of each consumer of a controller. */
  name = '';
  readonly consumerOf = (id: string) =>
    this.removed.has(id) ? undefined : this.topic === 'usage' ? `${'n'.repeat(63)}/${'c'.repeat(63)}` : this.name;
  readonly expendable = new Set<string>();
  readonly isExpendable = (id: string) => this.expendable.has(id);
  readonly stored: string[] = [];
  readonly topic: LedgerTopic;
  ledger: Ledger;
  a: ReturnType<typeof startProxy>;
  readonly b: ReturnType<typeof startProxy>;

  constructor(topic: LedgerTopic = 'tokens') {
    this.topic = topic;
    this.ledger = new Ledger(topic, [], this);
    this.a = startProxy(topic, this.now);
    this.b = startProxy(topic, this.now);
  }

  /** With `pages`, the save breaks off after that many. */
  save(pages?: number): this {
    const snapshot = this.ledger.snapshot();
    for (const [index, text] of snapshot?.texts.slice(0, pages) ?? []) this.stored[index] = text;
    if (pages === undefined) snapshot?.saved();
    return this;
  }

  crash(): this {
    this.ledger = new Ledger(this.topic, this.stored, this);
    return this;
  }

  /** What proxy `a` writes to its disk. */
  store(): string {
    return JSON.stringify(this.a.exchange.stored());
  }

  restart(stored: string): this {
    this.a = startProxy(this.topic, this.now);
    this.a.exchange.restore(storedExchange.parse(JSON.parse(stored)));
    return this;
  }

  rounds(count = 3, proxies = [this.a, this.b]): this {
    for (let round = 0; round < count; round++) {
      for (const report of proxies.map(({ exchange }) => exchange.report())) {
        expect(JSON.stringify(report).length).toBeLessThan(maxReportBytes);
        this.ledger.take(report);
      }
      const result = this.ledger.result();
      expect(JSON.stringify(result).length).toBeLessThan(maxMessageBytes);
      for (const { exchange } of proxies) exchange.onResult(result);
    }
    return this;
  }
}

const dayMs = 86_400_000;

it.each(['tokens', 'usage'] as const)('loses no total of %s while the clock is wrong for a moment', async (topic) => {
  const errors = fc.array(fc.constantFrom(-400, -30, -1, 0, 1, 2, 30, 400), { minLength: 1, maxLength: 3 });
  const property = fc.property(errors, (days) => {
    const fleet = new Fleet(topic);
    fleet.time -= 30 * dayMs;
    fleet.crash().rounds().a.spend(7);
    fleet.rounds().time += 30 * dayMs - 3_600_000;
    fleet.rounds().a.spend(50);
    for (const error of days) {
      fleet.rounds().clockError = error * dayMs;
      fleet.rounds().b.spend(1);
    }
    fleet.rounds().save().clockError = 0;
    const total = 50 + days.length;
    for (const { spend } of [fleet.rounds(4).a, fleet.b])
      expect([total, total + 1].map((day) => spend(0, { day }))).toEqual(['day 3690000', 'ok']);
    const { use, lastMonth } = fleet.save().crash().ledger.useOf(shop);
    expect([use[1], use[2], lastMonth]).toEqual([total, total, 7]);
  });
  await fc.assert(property, { numRuns: 20 });
});

it('loses no total if the leader starts with a wrong clock', () => {
  const fleet = new Fleet().rounds();
  fleet.a.spend(50);
  fleet.rounds().save().clockError = 400 * dayMs;
  fleet.crash().rounds().a.spend(1);
  fleet.rounds().clockError = 0;
  expect(fleet.ledger.useOf(shop).use[1]).toBe(51);
});

it('begins a new day at once when the machine wakes from sleep', () => {
  const fleet = new Fleet().rounds();
  for (let day = 0; day < 3; day++) {
    expect([100, 1].map((amount) => fleet.rounds().a.spend(amount, daily))).toEqual(['ok', 'day 90000']);
    fleet.rounds().clockError += dayMs;
  }
});

it("ends each period by the leader's clock", () => {
  const fleet = new Fleet().rounds();
  const limits = { minute: 10, day: 20, month: 30 };
  for (const [period, ms] of [
    ['minute', 30_000],
    ['day', 60_000],
    ['month', 86_400_000],
    ['minute', 60_000],
  ] as const) {
    expect(fleet.rounds().a.spend(10, limits)).toBe('ok');
    expect(fleet.rounds().b.spend(10, limits)).toBe(`${period} ${ms}`);
    fleet.time += ms;
  }
});

it.each(['tokens', 'usage'] as const)(
  'counts all %s once, whichever messages are lost or repeated and whenever the leader changes',
  async (topic) => {
    const step = fc.constantFrom('spend', 'report', 'lose', 'repeat', 'answer', 'round', 'save', 'crash');
    const property = fc.property(fc.array(fc.tuple(step, fc.nat(99)), { minLength: 40, maxLength: 60 }), (steps) => {
      const fleet = new Fleet(topic).rounds(1);
      const sent: LedgerReport[] = [];
      let total = 0;
      for (const [what, n] of steps) {
        const { spend, exchange } = n % 2 === 0 ? fleet.a : fleet.b;
        if (what === 'spend' && spend(n) === 'ok') total += n;
        if (what === 'report' || what === 'lose') sent.unshift(exchange.report());
        const report = sent[what === 'report' ? 0 : n % sent.length];
        if (report && (what === 'report' || what === 'repeat')) fleet.ledger.take(report);
        if (what === 'answer') exchange.onResult(fleet.ledger.result());
        if (what === 'round') fleet.rounds(1);
        if (what === 'crash') fleet.crash();
        if (what === 'save') fleet.save();
      }
      expect(fleet.rounds(4).ledger.budgets.get(shop)?.use[1] ?? 0).toBe(total);
      for (const { spend } of [fleet.a, fleet.b])
        expect([total, total + 1].map((day) => spend(0, { day }))).toEqual(['day 90000', 'ok']);
    });
    await fc.assert(property, { numRuns: 40 });
  },
);

it('counts a reservation once on each proxy, until a minute after its proxy fell silent', () => {
  const fleet = new Fleet().rounds();
  const { a, b } = fleet;
  a.table.reserve(budgetKey(shop), daily, 60);
  expect([fleet.rounds().a.spend(0, daily), b.spend(40, daily)]).toEqual(['ok', 'ok']);
  fleet.time += 59_000;
  expect(fleet.rounds(3, [b]).b.spend(0, daily)).toBe('day reserved');
  fleet.time += 2000;
  expect(fleet.rounds(3, [b]).b.spend(0, daily)).toBe('ok');
});

it('drops reservations when a thread crashes, and still charges the requests of the others', () => {
  const { a } = new Fleet().rounds();
  const settle = a.table.reserve(budgetKey(shop), daily, 500) as Settle;
  a.table.dropReservations();
  expect(a.table.reserve(budgetKey(shop), daily, 50)).toBeTypeOf('function');
  settle(50);
  expect(a.spend(0, daily)).toBe('day reserved');
});

it('does not treat missing totals as zero usage', () => {
  const fleet = new Fleet();
  expect([fleet.a.spend(0, daily), fleet.a.spend(0, { minute: 1 })]).toEqual(['unknown', 'ok']);
  fleet.rounds().b.spend(60);
  fleet.rounds().time += 5000;
  expect([10, 10, 10].map((tokens) => fleet.a.spend(tokens, daily))).toEqual(['ok', 'ok', 'day reserved']);
  fleet.crash();
  expect(fleet.rounds(3, [fleet.a]).a.spend(0, { day: 80 })).toBe('day 85000');
});

it('keeps as many budgets as it promises, and refuses more until one is removed', () => {
  const fleet = new Fleet().rounds();
  const ids = Array.from({ length: ledgers.tokens.pageSize }, (_, n) => budgetIdOf('default/models', `team-${n}`));
  for (const id of ids) fleet.a.spend(Number.MAX_SAFE_INTEGER, daily, id);
  expect(fleet.rounds(14).b.spend(1)).toBe('full');
  expect(fleet.ledger.snapshot()?.texts[0]?.[1].length).toBeLessThan(maxMessageBytes / 2);
  fleet.removed.add(ids[0] ?? '');
  fleet.ledger.makeRoom();
  expect(fleet.rounds().b.spend(1)).toBe('ok');
  expect(new Set(ids.slice(1).map((id) => fleet.b.spend(1, daily, id)))).toEqual(new Set(['day 90000']));
});

it('keeps counting known Consumers when all pages are full, and has no room for new ones', () => {
  const fleet = new Fleet('usage');
  const { pages, pageSize } = ledgers.usage;
  for (let page = 0; page < pages; page++) {
    const ids = Array.from({ length: pageSize }, (_, n) => budgetIdOf(`team-${page}`, `c${n}`));
    const budgets = Object.fromEntries(ids.map((id) => [id, [fleet.time, 99, 99, 0]]));
    fleet.stored.push(JSON.stringify({ version: 1, accounts: budgets, counted: {} }));
  }
  const { spend } = fleet.crash().rounds(pages + 1, [fleet.a]).a;
  const known = budgetIdOf('team-19', 'c0');
  expect([shop, known, known].map((id) => spend(1, daily, id))).toEqual(['full', 'ok', 'day 90000']);
}, 60_000);

it('reads version 1, and nothing else', () => {
  const text = `{"version":1,"accounts":{"${shop}":[4,3,2,1]},"counted":{"a":7}}`;
  expect(shop).toBe('206d43bbdf38ce2f99895306');
  expect(new Ledger('tokens', [text], new Fleet()).budgets.get(shop)?.use).toEqual([4, 3, 2, 1]);
  for (const other of [text.replace('1', '2'), text.slice(0, -1)])
    expect(() => new Ledger('tokens', [other], new Fleet())).toThrow('version 1');
});

it('enforces and keeps all that release 0.3.0 has stored', () => {
  // Written by that release, 20 seconds before the time of the fleet.
  const text =
    '{"version":1,"accounts":{"5b799da8d6e67df3b47740c0":[1835395090000,5000000000,40,0],' +
    '"206d43bbdf38ce2f99895306":[1835395090000,900,100,10]},"counted":{"proxy-a":7}}';
  const search = budgetIdOf('team/llm', 'search');
  const fleet = new Fleet();
  fleet.stored.push(text);
  const { a } = fleet.crash().rounds();
  expect([a.spend(1, daily), a.spend(1, { month: 5e9 }, search)]).toEqual(['day 90000', 'month 86490000']);
  expect(a.spend(2, daily, search)).toBe('ok');
  expect(JSON.parse(fleet.rounds().save().stored[0] ?? '')).toMatchObject({
    version: 1,
    accounts: { [shop]: [expect.any(Number), 900, 100, 10], [search]: [fleet.time, 5e9 + 2, 42, 2] },
    counted: { 'proxy-a': 7 },
  });
});

it('keeps a month through its 31st day, and then for one more month', () => {
  const fleet = new Fleet('usage');
  for (const [day, spent, month, last] of [
    ['03-01', 1, 1, 0],
    ['03-31', 2, 3, 0],
    ['04-01', 0, 0, 3],
    ['04-30', 4, 4, 3],
    ['05-31', 0, 0, 4],
    ['06-01', 0, 0, 0],
  ] as const) {
    fleet.time = Date.parse(`2028-${day}T23:59:00Z`);
    if (spent > 0) fleet.rounds().a.spend(spent);
    const { use, lastMonth } = fleet.rounds().save().crash().ledger.useOf(shop);
    expect([day, use[1], lastMonth]).toEqual([day, month, last]);
  }
});

it('counts 10,000 budgets once if a save breaks off, and gives a new proxy all of them before it admits any', () => {
  const fleet = new Fleet('usage').rounds();
  const ids = Array.from({ length: 10_000 }, (_, n) => budgetIdOf('default', `c${n}`, 'requests'));
  for (const id of ids) fleet.a.spend(1e9, {}, id);
  fleet.rounds(21, [fleet.a]).save(1).crash().rounds(24, [fleet.a]).save().crash();
  expect(new Set(ids.map((id) => fleet.ledger.useOf(id).use[1]))).toEqual(new Set([1e9]));
  expect(fleet.stored.map(({ length }) => length < 0.9 * 2 ** 20)).toEqual([true, true, true]);
  const late = startProxy('usage', fleet.now);
  fleet.rounds(2, [late]);
  expect(late.spend(1, daily)).toBe('unknown');
  fleet.rounds(1, [late]);
  expect(new Set(ids.map((id) => late.spend(1, daily, id)))).toEqual(new Set(['day 90000']));
});

it('exceeds a quota by less than a second of traffic over three proxies, while thousands of others are active', () => {
  const fleet = new Fleet('usage');
  const proxies = [fleet.a, fleet.b, startProxy('usage', fleet.now)];
  const others = Array.from({ length: 4000 }, (_, n) => budgetIdOf('default', `c${n}`, 'requests'));
  let admitted = 0;
  for (const { spend } of proxies) for (const id of others) spend(1, {}, id);
  // A round is 200 ms, so a second has 150 requests.
  for (let round = 0; round < 10; round++) {
    fleet.rounds(1, proxies);
    for (const { spend } of proxies) for (let n = 0; n < 10; n++) admitted += Number(spend(1, daily) === 'ok');
  }
  expect(admitted).toBeGreaterThanOrEqual(100);
  expect(admitted).toBeLessThanOrEqual(130);
});

it('gets the counts that a proxy has stored while no leader answered, and those that the last leader had not saved', () => {
  const fleet = new Fleet().rounds();
  fleet.a.spend(1);
  fleet.rounds().save().rounds().a.spend(10);
  fleet.rounds().crash().a.spend(100);
  fleet.a.exchange.report();
  fleet.a.spend(1000);
  expect(fleet.restart(fleet.store()).a.spend(10_000, { day: 1e6 })).toBe('ok');
  expect(fleet.rounds(5).ledger.budgets.get(shop)?.use[1]).toBe(11_111);
});

it('counts nothing twice, whenever a proxy restarts from what it has stored', async () => {
  const step = fc.constantFrom('spend', 'spend', 'round', 'round', 'lose', 'save', 'crash', 'store', 'restart');
  const property = fc.property(fc.array(step, { minLength: 30, maxLength: 45 }), (steps) => {
    const fleet = new Fleet().rounds(2);
    let stored = fleet.store();
    // Each request uses its own power of three, so a digit of the total says how often it was counted.
    let requests = 0;
    for (const what of steps) {
      if (what === 'spend' && requests < 18) fleet.a.spend(3 ** requests++);
      if (what === 'round') fleet.rounds(1);
      if (what === 'lose') fleet.a.exchange.report();
      if (what === 'save') fleet.save();
      if (what === 'crash') fleet.crash();
      if (what === 'store') stored = fleet.store();
      if (what === 'restart') fleet.restart(stored);
    }
    const total = fleet.rounds(5).ledger.budgets.get(shop)?.use[1] ?? 0;
    expect([total.toString(3).includes('2'), total < 3 ** requests]).toEqual([false, true]);
  });
  await fc.assert(property, { numRuns: 150 });
});

it('resets the totals that a proxy has stored if the ledger was deleted', () => {
  const fleet = new Fleet().rounds();
  fleet.a.spend(100);
  const stored = fleet.rounds().save().rounds().store();
  fleet.stored.length = 0;
  expect(fleet.crash().restart(stored).a.spend(1, daily)).toMatch(/^day/);
  expect(fleet.rounds().a.spend(1, daily)).toBe('ok');
});

it('reads all that release 0.8.0 has stored, and only adds the names of the consumers', () => {
  // Written by that release, 20 seconds before the time of the fleet.
  const text =
    '{"version":1,"accounts":{"206d43bbdf38ce2f99895306":[1835395090000,900,900,0],"c592f56f91f7f02a9ca4e1bb":[1835395090000,900000,900000,0]},"counted":{"a":2},"details":[[70,""],[70000,""]]}';
  const fleet = new Fleet();
  fleet.stored.push(text);
  fleet.name = 'default/models/shop';
  const who = { namespace: 'default', controller: 'models', consumer: 'shop', plan: '' };
  expect(readUsage(fleet.crash().ledger, who, 'usd', undefined)).toMatchObject({
    thisMonth: 0.9,
    lastMonth: 0.07,
    date: '2028-02-28',
    month: '2028-02',
    previousMonth: '2028-01',
  });
  expect(fleet.save().stored).toEqual([text.replaceAll('""', '"default/models/shop"')]);
});

it('gives a budget the room of consumers without one, in a full table and in a full ledger', () => {
  const fleet = new Fleet().rounds();
  fleet.name = 'n'.repeat(381);
  for (let n = 0; n < 1.1 * ledgers.tokens.rows; n++) fleet.expendable.add(budgetIdOf('default/models', `team-${n}`));
  expect(Array.from(fleet.expendable, (id) => fleet.a.spend(1, {}, id)).at(-1)).toBe('full');
  expect(fleet.a.spend(100, daily)).toBe('ok');
  const late = budgetIdOf('default/models', 'late');
  expect(fleet.rounds(12).b.spend(100, daily, late)).toBe('ok');
  const { ledger, stored } = fleet.rounds(25).save().crash();
  expect([ledger.budgets.size, ledger.useOf(shop).use[1], ledger.useOf(late).use[1]]).toEqual([5000, 100, 100]);
  expect(stored[0]?.length).toBeLessThan(2 ** 20);
});

it.each([
  ['keeps', 'no budgets', 4500],
  ['drops', 'budgets', 0],
])("%s last month's totals in a nearly full ledger of consumers with %s", (_, kind, kept) => {
  const fleet = new Fleet().rounds();
  fleet.name = 'default/models/team';
  for (let n = 0; n < 4500; n++) {
    const id = budgetIdOf('default/models', `team-${n}`);
    if (kind === 'no budgets') fleet.expendable.add(id);
    fleet.a.spend(1, {}, id);
  }
  fleet.rounds(10, [fleet.a]).time += 2 * dayMs;
  fleet.ledger.makeRoom();
  expect(fleet.ledger.budgets.size).toBe(kept);
});

it('keeps the total of a removed budget while consumers without budgets fill the ledger', () => {
  const fleet = new Fleet().rounds();
  fleet.name = 'default/models/team';
  fleet.a.spend(100, daily);
  fleet.rounds();
  for (let n = 1; n < ledgers.tokens.pageSize; n++) {
    const id = budgetIdOf('default/models', `team-${n}`);
    fleet.expendable.add(id);
    fleet.a.spend(1, {}, id);
  }
  fleet.rounds(12);
  expect([fleet.ledger.budgets.size, fleet.ledger.useOf(shop).use[1]]).toEqual([5000, 100]);
  for (const ids of [fleet.removed, fleet.expendable]) ids.add(shop);
  fleet.ledger.makeRoom();
  expect(fleet.b.spend(100, daily, budgetIdOf('default/models', 'late'))).toBe('ok');
  expect(fleet.rounds(12).ledger.useOf(shop).use[1]).toBe(100);
});
