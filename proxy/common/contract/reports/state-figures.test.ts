import { expect, it } from 'vitest';
import { joinStates, reportedState } from './live-state.ts';
import { reasonWithFigures } from './state-figures.ts';

const about = { unit: '', object: '', pool: '', kind: 'limit', subject: 'limit', state: 'exceeded', degraded: true };
const stateOf = (reason: object) => reportedState.parse({ ...about, until: null, proxies: 1, hosts: ['a'], ...reason });
const refused = (count: number, age: number) => reasonWithFigures({ count }, ' refused, the last ', { age });
const stored = (count: number, bytes: number) => reasonWithFigures({ count, noun: ['page', 'pages'] }, ', ', { bytes });
const older = { reason: '5 refused, the last 1 s ago' };

it.each([
  [[refused(17, 9), refused(43, 2), refused(1, 5)], '61 refused, the last 2 s ago'],
  [[stored(1, 1024), stored(1, 2048)], '2 pages, 3 KiB'],
  [[older, refused(17, 9), refused(43, 2)], 'at 2 of these proxies, 60 refused, the last 2 s ago'],
  [[refused(17, 9), older, refused(43, 2)], 'at 2 of these proxies, 60 refused, the last 2 s ago'],
  [[refused(17, 9), stored(1, 1024)], 'at 1 of these proxies, 17 refused, the last 9 s ago'],
  [[reasonWithFigures('90 % of the CPU'), reasonWithFigures('95 %')], 'at 1 of these proxies, 90 % of the CPU'],
  [[{ reason: 'status 503' }, { reason: 'timeout' }], 'at 1 of these proxies, status 503'],
  [[{ reason: 'timeout' }, { reason: 'timeout' }], 'timeout'],
  [[{ reason: 'timeout' }, { reason: 'timeout' }, { reason: 'status 503' }], 'at 2 of these proxies, timeout'],
])('%#: merges the reasons of several proxies', (reasons, expected) => {
  expect(reasons.map(stateOf).reduce(joinStates)).toMatchObject({ reason: expected, proxies: reasons.length });
});
