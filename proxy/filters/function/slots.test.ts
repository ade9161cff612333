import { expect, it } from 'vitest';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { CounterLease } from '#proxy/common/process/counter-lease.ts';
import { InstanceSlots, instanceTableFill, maxBusyInstances, Slots } from './slots.ts';

function threads() {
  const { now, timer, shared } = new TestDeps();
  return (index: number) => ({ index, count: 2, now, timer, shared, warn() {}, report() {} });
}

it('reclaims the slots of a crashed thread, and no others', () => {
  const thread = threads();
  const [crashing, other] = [
    new Slots('a', thread(0), new CounterLease('')),
    new Slots('a', thread(1), new CounterLease('')),
  ];
  expect([crashing.take(3), crashing.take(3), other.take(3), other.take(3)]).toEqual([true, true, true, false]);
  expect(new Slots('a', thread(0), new CounterLease('')).taken).toBe(1);
});

it("reclaims a crashed thread's slots of an instance too", () => {
  const thread = threads();
  const [crashing, other] = [new InstanceSlots(thread(0)), new InstanceSlots(thread(1))];
  const take = (slots: InstanceSlots): boolean => slots.take(slots.keyOf('pod'), 2) !== 0;
  expect([take(crashing), take(other), take(other)]).toEqual([true, true, false]);
  const restarted = new InstanceSlots(thread(0));
  expect([take(restarted), take(restarted)]).toEqual([true, false]);
});

it('has room for any number of instances over time', () => {
  const thread = threads()(0);
  const slots = new InstanceSlots(thread);
  const busy = slots.keyOf('busy');
  slots.take(busy, 1);
  const refused = Array.from({ length: 12_000 }, (_, pod) => pod).filter((pod) => {
    const entry = slots.take(slots.keyOf(`pod ${pod}`), 1);
    if (entry !== 0) slots.release(entry);
    return entry === 0;
  });
  expect([refused, slots.take(busy, 1)]).toEqual([[], 0]);
  expect(instanceTableFill(thread)).toBe(1 / maxBusyInstances);
});
