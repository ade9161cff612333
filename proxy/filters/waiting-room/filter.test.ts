// What needs no Redis. store.slow.test.ts has the rules of a sale.

import { describe, expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { itFinds } from '#test/support/harness/object-findings.ts';
import { KnownCustomers } from './customers.ts';
import { waitingRoom } from './filter.ts';
import { outcomes } from './script.ts';

const store = { redis: { address: 'valkey.shop.svc:6379' } };
const room = { kind: 'WaitingRoom', store };

describe('the fields', () => {
  itFinds('Filter', [
    ['places without a customer', { ...room, places: 5 }, 'InvalidField spec.places', 'customer: { claim: sub }'],
    ['a time without a zone', { ...room, opensAt: '2027-11-26T09:00:00' }, 'InvalidField spec.opensAt', 'zone'],
  ]);
});

it('a room without limits admits every customer, but no request without one', () => {
  const bench = new FilterBench(waitingRoom, { store, customer: { header: 'X-Customer' } });
  expect(bench.send('/', { headers: HeaderList.of(['x-customer', 'ada']) }).result).toBe('');
  const { result, response } = bench.send();
  expect([result, response?.status]).toEqual(['unauthorized', 401]);
});

describe('what a thread remembers', () => {
  const status = { epoch: '', secret: '', opensInMs: 0, tail: 9, turn: 3, claimed: 2, waiting: 6, admitted: 2 };
  const rules = { opensAt: undefined, places: 5, perMinute: undefined, sessionMs: 1000 };
  const knowing = (code: number): KnownCustomers => {
    const known = new KnownCustomers();
    known.learn({ status, isLost: false, outcomes: [code], sessions: [] }, ['ada'], 0);
    return known;
  };

  it.each([
    ['a ticket before its turn', 7, {}, {}, { state: 'waiting', position: 4 }],
    ['a ticket whose turn has come', 7, { turn: 7 }, {}, null],
    ['a ticket that was not called before the sale sold out', 7, { claimed: 5 }, {}, { state: 'soldOut' }],
    ['a ticket that may have taken the last place elsewhere', 7, { turn: 7, claimed: 5 }, {}, null],
    ['a sold-out customer', outcomes.soldOut, {}, { places: 2 }, { state: 'soldOut' }],
    ['a sold-out customer after places were added', outcomes.soldOut, {}, {}, null],
    ['a sold-out customer after added places were taken', outcomes.soldOut, { claimed: 5 }, {}, null],
    ['an early customer after the opening', outcomes.early, {}, {}, null],
  ])('%s', (...[, code, changes, edits, verdict]) => {
    const times = { now: 0, opensAt: -Infinity };
    expect(knowing(code).recall('ada', { ...status, ...changes }, times, { ...rules, ...edits })).toEqual(verdict);
  });

  it('a session lasts from the last request, which Redis hears of', () => {
    const known = knowing(outcomes.newlyAdmitted);
    expect([known.isAdmitted('ada', 1000, 50), known.renewals.size]).toEqual([true, 0]);
    expect([1040, 2030, 3200].map((now) => known.isAdmitted('ada', 1000, now))).toEqual([true, true, false]);
    expect([...known.renewals]).toEqual(['ada']);
  });
});
