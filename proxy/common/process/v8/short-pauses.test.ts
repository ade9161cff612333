import { expect, it } from 'vitest';
import { type ProxyLoad, ShortPauses } from './short-pauses.ts';

const ordinary = { isReady: true, requests: 20, busy: 0.4 };
const saturated = (seconds: number) => Array.from({ length: seconds }, () => ({ busy: 1 }));
const bothOn = ['early true', 'alone true'];

it.each<[string, Partial<ProxyLoad>[], string[]]>([
  ['changes nothing while a proxy starts', [{ isReady: false }, { isReady: false, busy: 0 }], []],
  ['sets each flag once under ordinary load', [{}, { requests: 0, busy: 0 }, { requests: 99, busy: 0.85 }], bothOn],
  [
    'lets the helpers work while a thread is saturated',
    [{}, { busy: 1 }, {}],
    [...bothOn, 'alone false', 'alone true'],
  ],
  [
    'keeps the usual settings through a gap in a long saturation',
    [{}, ...saturated(12), {}],
    [...bothOn, 'alone false', 'early false'],
  ],
  [
    'returns to short pauses soon after an hour of saturation',
    [...saturated(3600), ...Array.from({ length: 20 }, () => ({}))],
    ['early true', 'early false', ...bothOn],
  ],
  [
    'only ends early collections while many requests, such as WebSockets, are in progress',
    [{}, { requests: 100 }, {}],
    [...bothOn, 'early false', 'early true'],
  ],
])('%s', (_, samples, expected) => {
  const settings: string[] = [];
  const pauses = new ShortPauses({
    collectWithoutHelpers: (isOn) => void settings.push(`alone ${isOn}`),
    collectYoungEarly: (isOn) => void settings.push(`early ${isOn}`),
  });
  for (const sample of samples) pauses.adapt({ ...ordinary, ...sample });
  expect(settings).toEqual(expected);
});
