import { expect, it } from 'vitest';
import { Reports } from '../reports.ts';
import type { VerifiedIdentity } from '../verifier.ts';
import { maxCallPairs, reportedCalls } from './sidecar-calls.ts';

function sidecar(service: string, payload: unknown) {
  const reports = new Reports();
  reports.take('calls', payload);
  const audiences: readonly string[] = [`mesh/${service}`];
  return { identity: { audiences } as VerifiedIdentity, reports };
}
const call = (to: string, n = 1) => ({ to, requests: 3 * n, errors: 2 * n, failures: n, durationMs: 9 * n });

it('adds up the instances of a service under their own identity, and ignores invalid reports', () => {
  const reports = [[call('a/db')], [{ ...call('a/db'), from: 'b/other' }], [call('a/db', -1)], 'text', undefined];
  expect(reportedCalls(reports.map((one) => sidecar('a/web', one)))).toEqual([{ from: 'a/web', ...call('a/db', 2) }]);
});

it('keeps the calls of a quiet namespace at the limit', () => {
  const busy = Array.from({ length: maxCallPairs }, (_, n) => sidecar(`a/s${n}`, [call('a/db', 100)]));
  const calls = reportedCalls([...busy, sidecar('b/web', [call('b/db')])]);
  expect([calls.length, calls.some(({ from }) => from === 'b/web')]).toEqual([maxCallPairs, true]);
});
