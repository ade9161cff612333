import { expect, it } from 'vitest';
import { TestKit } from '#test/support/pipeline-kit.ts';
import { InstancePlaces, Places } from './places.ts';

function threads() {
  const { now, timer, shared } = new TestKit();
  return (index: number) => ({ index, count: 2, now, timer, shared, warn() {}, report() {} });
}

it('reclaims the slots of a crashed thread, and no others', () => {
  const thread = threads();
  const [crashing, other] = [new Places('a', thread(0)), new Places('a', thread(1))];
  expect([crashing.take(3), crashing.take(3), other.take(3), other.take(3)]).toEqual([true, true, true, false]);
  expect(new Places('a', thread(0)).taken).toBe(1);
});

it("reclaims a crashed thread's slots of an instance too", () => {
  const thread = threads();
  const [crashing, other] = [new InstancePlaces(thread(0)), new InstancePlaces(thread(1))];
  const take = (places: InstancePlaces): boolean => places.take(places.keyOf('pod'), 2) !== 0;
  expect([take(crashing), take(other), take(other)]).toEqual([true, true, false]);
  const restarted = new InstancePlaces(thread(0));
  expect([take(restarted), take(restarted)]).toEqual([true, false]);
});

it('has room for any number of instances over time', () => {
  const places = new InstancePlaces(threads()(0));
  const busy = places.keyOf('busy');
  places.take(busy, 1);
  const refused = Array.from({ length: 12_000 }, (_, pod) => pod).filter((pod) => {
    const entry = places.take(places.keyOf(`pod ${pod}`), 1);
    if (entry !== 0) places.release(entry);
    return entry === 0;
  });
  expect([refused, places.take(busy, 1)]).toEqual([[], 0]);
});
