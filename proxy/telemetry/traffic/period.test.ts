import { expect, it } from 'vitest';
import { bucketCount } from '#proxy/common/contract/reports/histogram.ts';
import { TrafficPeriod } from './period.ts';

it.each([1, 33, 255, 256, 70_000])('keeps %i equal durations, also when later ones widen the range', (count) => {
  const period = new TrafficPeriod(200);
  for (let n = 0; n < count; n++) period.addDuration(700);
  for (const bucket of [10, 2000]) period.addDuration(bucket);
  const total = new Float64Array(bucketCount);
  period.addDurationsTo(total);
  expect([...total.entries()].filter(([, sum]) => sum > 0).flat()).toEqual([10, 1, 700, count, 2000, 1]);
});

it('adds the codes of a period that began with another code', () => {
  const [first, second] = [new TrafficPeriod(200), new TrafficPeriod(404)];
  for (const code of [200, 200, 404]) first.addCode(code);
  for (const code of [404, 200, 503]) second.addCode(code);
  const total = new Map<string, number>();
  first.absorb(second).addCodesTo(total);
  expect(Object.fromEntries(total)).toEqual({ 200: 3, 404: 2, 503: 1 });
});
