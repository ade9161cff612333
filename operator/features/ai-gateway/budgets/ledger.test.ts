// The ledger with the tables of real proxies, over a network and a clock that the tests control.

import { expect, it } from 'vitest';
import { maxMessageBytes, maxReportBytes } from '#proxy/common/contract/messages.ts';
import {
  accountOf,
  maxAccounts,
  type TokenLimits,
  type TokenReport,
} from '#proxy/common/contract/reports/token-use.ts';
import { TokenExchange } from '#proxy/upstream/limits/token-exchange.ts';
import { type Settle, TokenTable, tokenTableWords } from '#proxy/upstream/limits/token-table.ts';
import { fc } from '#test/support/property.ts';
import { Ledger } from './ledger.ts';

const shop = accountOf('default/models', 'shop');
const daily = { tokensPerDay: 100 };

function startProxy(now: () => number) {
  const table = new TokenTable(new Int32Array(new SharedArrayBuffer(4 * tokenTableWords)), now);
  table.want();
  const spend = (tokens: number, limits: TokenLimits = {}, account = shop) => {
    const outcome = table.reserve(account, limits, 1);
    if (typeof outcome !== 'function')
      return typeof outcome === 'string' ? outcome : `${outcome.period.name} ${outcome.resetMs ?? 'reserved'}`;
    outcome(tokens);
    return 'ok';
  };
  return { table, spend, exchange: new TokenExchange(table) };
}

class Fleet {
  time = Date.parse('2028-02-28T23:58:30Z');
  readonly now = () => this.time;
  ledger = new Ledger('', this.now);
  readonly a = startProxy(this.now);
  readonly b = startProxy(this.now);

  rounds(count = 3, proxies = [this.a, this.b]): this {
    for (let round = 0; round < count; round++) {
      for (const report of proxies.map(({ exchange }) => exchange.report())) {
        expect(JSON.stringify(report).length).toBeLessThan(maxReportBytes);
        this.ledger.take(report);
      }
      const result = this.ledger.result();
      for (const { exchange } of proxies) exchange.hear(result);
    }
    return this;
  }
}

it("ends each period by the leader's clock", () => {
  const fleet = new Fleet().rounds();
  const limits = { tokensPerMinute: 10, tokensPerDay: 20, tokensPerMonth: 30 };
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

it('counts each token once, whichever messages are lost or repeated and whenever the leader changes', () => {
  const step = fc.constantFrom('spend', 'report', 'lose', 'repeat', 'answer', 'round', 'save', 'crash');
  const property = fc.property(fc.array(fc.tuple(step, fc.nat(99)), { minLength: 40, maxLength: 60 }), (steps) => {
    const fleet = new Fleet().rounds(1);
    const sent: TokenReport[] = [];
    let [total, stored] = [0, ''];
    for (const [what, n] of steps) {
      const { spend, exchange } = n % 2 === 0 ? fleet.a : fleet.b;
      if (what === 'spend' && spend(n) === 'ok') total += n;
      if (what === 'report' || what === 'lose') sent.unshift(exchange.report());
      const report = sent[what === 'report' ? 0 : n % sent.length];
      if (report && (what === 'report' || what === 'repeat')) fleet.ledger.take(report);
      if (what === 'answer') exchange.hear(fleet.ledger.result());
      if (what === 'round') fleet.rounds(1);
      if (what === 'crash') fleet.ledger = new Ledger(stored, fleet.now);
      const snapshot = what === 'save' ? fleet.ledger.snapshot() : null;
      stored = snapshot?.text ?? stored;
      snapshot?.saved();
    }
    expect(fleet.rounds(4).ledger.accounts.get(shop)?.use[1] ?? 0).toBe(total);
    for (const { spend } of [fleet.a, fleet.b])
      expect([total, total + 1].map((tokensPerDay) => spend(0, { tokensPerDay }))).toEqual(['day 90000', 'ok']);
  });
  fc.assert(property, { numRuns: 40 });
});

it('counts a reservation once on each proxy, until a minute after its proxy fell silent', () => {
  const fleet = new Fleet().rounds();
  const { a, b } = fleet;
  a.table.reserve(shop, daily, 60);
  expect([fleet.rounds().a.spend(0, daily), b.spend(40, daily)]).toEqual(['ok', 'ok']);
  fleet.time += 59_000;
  expect(fleet.rounds(3, [b]).b.spend(0, daily)).toBe('day reserved');
  fleet.time += 2000;
  expect(fleet.rounds(3, [b]).b.spend(0, daily)).toBe('ok');
});

it('drops reservations when a thread crashes, and still charges the requests of the others', () => {
  const { a } = new Fleet().rounds();
  const settle = a.table.reserve(shop, daily, 500) as Settle;
  a.table.dropReservations();
  expect(a.table.reserve(shop, daily, 50)).toBeTypeOf('function');
  settle(50);
  expect(a.spend(0, daily)).toBe('day reserved');
});

it('does not take silence for zero', () => {
  const fleet = new Fleet();
  expect([fleet.a.spend(0, daily), fleet.a.spend(0, { tokensPerMinute: 1 })]).toEqual(['unknown', 'ok']);
  fleet.rounds().b.spend(60);
  fleet.rounds().time += 5000;
  expect([10, 10, 10].map((tokens) => fleet.a.spend(tokens, daily))).toEqual(['ok', 'ok', 'day reserved']);
  fleet.ledger = new Ledger('', fleet.now);
  expect(fleet.rounds(3, [fleet.a]).a.spend(0, { tokensPerDay: 80 })).toBe('day 85000');
});

it('keeps as many accounts as it promises, and refuses more until one is removed', () => {
  const fleet = new Fleet().rounds();
  const ids = Array.from({ length: maxAccounts }, (_, n) => accountOf('default/models', `team-${n}`));
  for (const id of ids) fleet.a.spend(Number.MAX_SAFE_INTEGER, daily, id);
  expect(fleet.rounds(12).b.spend(1)).toBe('full');
  expect(fleet.ledger.snapshot()?.text.length).toBeLessThan(maxMessageBytes / 2);
  fleet.ledger.makeRoom(new Set(ids.slice(1)));
  expect(fleet.rounds().b.spend(1)).toBe('ok');
  expect(new Set(ids.slice(1).map((id) => fleet.b.spend(1, daily, id)))).toEqual(new Set(['day 90000']));
});

it('reads version 1, and nothing else', () => {
  const text = `{"version":1,"accounts":{"${shop}":[4,3,2,1]},"counted":{"a":7}}`;
  expect(shop).toBe('206d43bbdf38ce2f99895306');
  expect(new Ledger(text, () => 5).accounts.get(shop)?.use).toEqual([4, 3, 2, 1]);
  for (const other of [text.replace('1', '2'), text.slice(0, -1)])
    expect(() => new Ledger(other, () => 5)).toThrow('version 1');
});
