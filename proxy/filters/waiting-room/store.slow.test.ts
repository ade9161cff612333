// The script's rules, in a real Valkey. Time passes by moving the stored times into the past.

import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { runLater } from '#proxy/common/process/clock.ts';
import { fc } from '#test/support/property.ts';
import { startValkey, valkeyIsMissing } from '#test/support/servers/valkey-server.ts';
import { outcomes } from './script.ts';
import { type Rules, SaleStore, type SaleStatus } from './store.ts';

const missing = valkeyIsMissing();
const valkey = missing === '' ? await startValkey() : (undefined as never);
afterAll(() => valkey?.[Symbol.asyncDispose]());

const { admitted, newlyAdmitted, soldOut, early, next } = outcomes;
const names = (count: number): string[] => Array.from({ length: count }, (_, index) => `c${index}`);
const age = `
for _, field in ipairs({ 'created', 'refilled' }) do redis.call('HINCRBY', KEYS[1], field, -ARGV[1]) end
redis.call('HINCRBY', KEYS[1], 'activity', -ARGV[1] * 1000)
for key, factor in pairs({ [KEYS[2]] = 1, [KEYS[3]] = 1000 }) do
  for _, id in ipairs(redis.call('ZRANGE', key, 0, -1)) do redis.call('ZINCRBY', key, -ARGV[1] * factor, id) end
end`;
let sales = 0;

/** One proxy's view of a sale. */
function connect(rules: Partial<Rules>, id = `shop/${sales++}`) {
  const store = new SaleStore(id, { address: valkey.address }, { policy: { checkHost() {} } as never, timer: patient });
  onTestFinished(() => store.close());
  const keys = ['state', 'called', 'sessions'].map((name) => `easegress:sale:{${id}}:${name}`);
  const sale = {
    id,
    rules: { sessionMs: 1_800_000, ...rules } as Rules,
    status: null as SaleStatus | null,
    async call(visits: string[] = [], renewals: string[] = []) {
      const reply = await store.call({ rules: sale.rules, memory: sale.status, visits, renewals });
      sale.status = reply.status;
      return reply;
    },
    visit: async (...customers: string[]) => (await sale.call(customers)).outcomes,
    pass: (ms: number) => valkey.command('EVAL', age, 3, ...keys, ms),
  };
  return sale;
}

function patient(ms: number, run: () => void) {
  return runLater(ms * 20, run);
}

async function open(rules: Partial<Rules>) {
  const sale = connect(rules);
  await sale.call();
  await sale.pass(60_000);
  return sale;
}

describe.skipIf(missing !== '')(`a sale in Redis${missing}`, () => {
  it('gives each customer one place, and no more than there are', async () => {
    const sale = await open({ places: 2 });
    expect(await sale.visit('a', 'a', 'b', 'c', 'a')).toEqual([
      newlyAdmitted,
      admitted,
      newlyAdmitted,
      soldOut,
      admitted,
    ]);
    sale.rules = { ...sale.rules, places: 3 };
    expect(await sale.visit('c', 'd')).toEqual([newlyAdmitted, soldOut]);
  });

  it('keeps the place of a customer whose session has ended, for that customer alone', async () => {
    const sale = await open({ places: 1, sessionMs: 600_000 });
    await sale.visit('a');
    await sale.pass(601_000);
    expect(await sale.visit('b', 'a')).toEqual([soldOut, newlyAdmitted]);
    expect(sale.status).toMatchObject({ claimed: 1, admitted: 1 });
  });

  it('calls customers in order at the rate, and passes a lapsed turn on with its place', async () => {
    const sale = await open({ places: 2, perMinute: 1 });
    expect(await sale.visit('a', 'b', 'c', 'd')).toEqual([newlyAdmitted, 2, 3, 4]);
    await sale.pass(60_000);
    expect(await sale.visit('c')).toEqual([3]);
    await sale.pass(90_000);
    expect(await sale.visit('c')).toEqual([3]);
    await sale.pass(31_000);
    expect(await sale.visit('d', 'b', 'c', 'd')).toEqual([4, 5, newlyAdmitted, soldOut]);
  });

  it('bounds admissions when many claim their turns at once', async () => {
    const sale = await open({ perMinute: 1 });
    await sale.visit('a', 'b', 'c');
    for (let minute = 0; minute < 2; minute++) {
      await sale.pass(60_000);
      await sale.call();
    }
    expect(await sale.visit('b', 'c')).toEqual([newlyAdmitted, next]);
  });

  it('draws those who came before the opening by lot, ahead of those who come later', async () => {
    const sale = await open({ opensAt: Date.UTC(2100, 0), places: 1 });
    expect(new Set(await sale.visit(...names(1000)))).toEqual(new Set([early]));
    sale.rules = { ...sale.rules, opensAt: 0 };
    expect(await sale.visit('late')).toEqual([1001]);
    const drawn = (await valkey.command('HMGET', `easegress:sale:{${sale.id}}:tickets`, ...names(1000))) as string[];
    const tickets = drawn.map(Number);
    expect(tickets.toSorted((a, b) => a - b)).toEqual(names(1000).map((_, index) => index + 1));
    // Of the 500 earliest, 250 are expected in the front half, with a standard deviation of 8.
    expect(Math.abs(tickets.slice(0, 500).filter((ticket) => ticket <= 500).length - 250)).toBeLessThan(70);
  });

  it('counts the places of a lost store once, however many proxies remember them', async () => {
    const first = await open({ places: 3 });
    const second = connect({ places: 3 }, first.id);
    await first.visit('a');
    await second.visit('b');
    const secret = first.status?.secret;
    await valkey.command('FLUSHALL');
    expect((await first.call()).isLost).toBe(true);
    await second.call([], ['a', 'b']);
    await first.pass(60_000);
    expect(await first.visit('a', 'c', 'd')).toEqual([admitted, newlyAdmitted, soldOut]);
    expect([first.status?.secret, (await first.call()).isLost]).toEqual([secret, false]);
  });

  it('lets a new proxy give nothing away before the others have noticed a loss', async () => {
    const old = await open({ places: 1 });
    await old.visit('a');
    await valkey.command('FLUSHALL');
    const joined = connect({ places: 1 }, old.id);
    expect(await joined.visit('b')).toEqual([1]);
    await old.call();
    await old.pass(60_000);
    expect(await joined.visit('b')).toEqual([soldOut]);
  });

  it('never admits more customers than places, and loses none, whoever visits when', async () => {
    const step = fc.oneof(fc.constantFrom(...names(12)), fc.constantFrom(1000, 70_000, 130_000, 2_000_000));
    const rules = fc.record({ places: fc.integer({ min: 0, max: 8 }), perMinute: fc.constantFrom(undefined, 2, 600) });
    const isExact = fc.asyncProperty(rules, fc.array(step, { maxLength: 40 }), async (written, steps) => {
      const sale = await open(written);
      const inside = new Set<string>();
      const lastRounds = Array.from({ length: 24 }, () => [40_000, names(12)]).flat();
      for (const each of [...steps, ...lastRounds]) {
        if (typeof each === 'number') await sale.pass(each);
        const visitors = typeof each === 'number' ? [] : [each].flat();
        for (const [at, code] of (await sale.visit(...visitors)).entries()) {
          if (code === admitted || code === newlyAdmitted) inside.add(visitors[at] ?? '');
          if (code === soldOut) expect([inside.size, inside.has(visitors[at] ?? '')]).toEqual([written.places, false]);
        }
      }
      expect(inside.size).toBe(written.places);
    });
    await fc.assert(isExact, { numRuns: 15 });
  });
});
