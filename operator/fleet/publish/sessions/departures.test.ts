import { expect, it } from 'vitest';
import { Departures } from './departures.ts';

it('keeps the last departure of at most 100 proxies, for 15 minutes', () => {
  let now = 0;
  const departures = new Departures(() => now);
  for (let n = 0; n < 150; n++) departures.add(`proxy-${n}`);
  now = 60_000;
  departures.add('proxy-70');
  expect([departures.list().length, departures.list()[0]]).toEqual([100, { proxy: 'proxy-50', secondsAgo: 60 }]);
  now = 901_000;
  expect(departures.list()).toEqual([{ proxy: 'proxy-70', secondsAgo: 841 }]);
});
