// What needs no Redis. store.slow.test.ts has the rules of a sale.

import { describe, expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reportOf } from '#test/support/gateway/diff-manifests.ts';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { itFinds } from '#test/support/harness/object-findings.ts';
import { CustomerCaches, KnownCustomers } from './customers.ts';
import { waitingRoom } from './filter.ts';
import { roomLimits } from './limits.ts';
import { outcomes } from './script.ts';

const store = { redis: { address: 'valkey.shop.svc:6379' } };
const room = { kind: 'WaitingRoom', store };

describe('the fields', () => {
  itFinds('Filter', [
    ['places without a customer', { ...room, places: 5 }, 'InvalidField spec.places', 'customer: { claim: sub }'],
    ['a time without a zone', { ...room, opensAt: '2027-11-26T09:00:00' }, 'InvalidField spec.opensAt', 'zone'],
    [
      'a domain with a port',
      { ...room, cookieDomain: 'a.test:80' },
      'InvalidField spec.cookieDomain',
      'without a port',
    ],
    [
      'a domain for a room without a cookie',
      { ...room, cookieDomain: 'a.test', customer: { claim: 'sub' } },
      'SuspiciousValue spec.cookieDomain',
      'no effect',
    ],
  ]);

  it.each([
    [{ admitPerMinute: 60 }, { admitPerMinute: 0 }],
    [{}, { admitPerMinute: 0 }],
    [{ maxActive: 9 }, { maxActive: 8 }],
    [{}, { maxActive: 8 }],
  ])('`diff` takes %j as less protected than %j', async (open, strict) => {
    const site = (fields: object) => [
      server('shop', 80, [route('/', 'shop')]),
      pipeline('shop', [
        { name: 'room', ...room, ...fields },
        { name: 'shop', kind: 'Mock', rules: [{ match: {}, code: 200 }] },
      ]),
    ];
    const isWeaker = async (before: object, after: object) =>
      (await reportOf(site(before), site(after))).changes.some(({ kinds }) => kinds.includes('less-protected'));
    expect([await isWeaker(strict, open), await isWeaker(open, strict)]).toEqual([true, false]);
  });
});

it('a room without limits admits every customer, but no request without one', () => {
  const bench = new FilterBench(waitingRoom, { store, customer: { header: 'X-Customer' } });
  expect(bench.send('/', { headers: HeaderList.of(['x-customer', 'ada']) }).result).toBe('');
  const { result, response } = bench.send();
  expect([result, response?.status]).toEqual(['unauthorized', 401]);
});

describe('what a thread remembers', () => {
  const counts = { tail: 9, turn: 3, claimed: 2, waiting: 6, admitted: 2, called: 0, losses: 0 };
  const status = { epoch: '', secret: '', opensInMs: 0, isFull: false, ...counts };
  const rules = { opensAt: undefined, places: 5, perMinute: undefined, maxActive: undefined, sessionMs: 1000 };
  const reply = { status, isLost: false, hasMoreTurns: false, outcomes: [], sessions: [] };
  const nobody = { visits: [], renewals: [], present: [] };
  const knowing = (code: number, caches = new CustomerCaches()): KnownCustomers => {
    const known = new KnownCustomers(caches);
    known.learn({ ...reply, outcomes: [code] }, { ...nobody, visits: ['ada'] }, 0);
    return known;
  };

  it.each([
    ['a ticket before its turn', 7, {}, {}, { state: 'waiting', position: 4 }],
    [
      'a ticket behind customers who wait for a session',
      4,
      { called: 5 },
      { maxActive: 3 },
      { state: 'waiting', position: 5 },
    ],
    ['a ticket after `maxActive` was lowered', 4, { called: 1 }, { maxActive: 1 }, { state: 'waiting', position: 2 }],
    ['a ticket behind customers who can enter', 4, { called: 5 }, { maxActive: 7 }, { state: 'waiting', position: 1 }],
    [
      'one of five who wait for a session',
      outcomes.next,
      { called: 5 },
      { maxActive: 2 },
      { state: 'waiting', position: 5 },
    ],
    ['a called customer who waits for the rate', outcomes.next, { called: 5 }, {}, { state: 'waiting', position: 1 }],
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
    expect([known.isAdmitted('ada', 1000, 50), known.reports(1000, 50).renewals]).toEqual([true, []]);
    expect([1040, 2030].map((now) => known.isAdmitted('ada', 1000, now))).toEqual([true, true]);
    expect(known.reports(1000, 2100).renewals).toEqual([['ada', 70]]);
    expect(known.isAdmitted('ada', 1000, 3200)).toBe(false);
  });

  it('an ended session stays ended after a loss of data, and with a longer `session`', () => {
    const known = knowing(outcomes.newlyAdmitted);
    known.reports(1000, 5000);
    known.learn({ ...reply, isLost: true }, nobody, 5000);
    expect(known.isAdmitted('ada', 60_000, 5000)).toBe(false);
    expect(known.reports(60_000, 5000).renewals).toEqual([['ada', 120_000]]);
  });

  it('a waiting customer is reported once in an interval, until Redis has replied', () => {
    const known = knowing(7);
    const presentAt = (now: number) => (known.markPresent('ada', now, 100), known.reports(1000, now).present);
    expect([99, 100, 101].map(presentAt)).toEqual([[], ['ada'], ['ada']]);
    known.learn(reply, { ...nobody, present: ['ada'] }, 102);
    expect([199, 200].map(presentAt)).toEqual([[], ['ada']]);
  });

  it('sales share one bound but no customer, and a crowd displaces no admitted customer', () => {
    const caches = new CustomerCaches();
    const [first, second, crowded] = [knowing(outcomes.admitted, caches), knowing(7, caches), knowing(7, caches)];
    second.markPresent('ada', 0, 0);
    expect([first, second].map((known) => known.isAdmitted('ada', 1000, 0))).toEqual([true, false]);
    const visits = Array.from({ length: roomLimits.knownWaiting }, (_, index) => `c${index}`);
    crowded.learn(reply, { ...nobody, visits }, 0);
    expect([first.has('ada'), second.has('ada'), second.reports(1000, 0).present]).toEqual([true, false, []]);
  });
});
