import { expect, it } from 'vitest';
import { createReach } from '#operator/kubernetes/client/reach.ts';
import type { Trouble } from '#operator/kubernetes/watch/trouble.ts';
import { referenceGrantKind } from '#operator/resources/builtin/reference-grant.ts';
import { serviceKind } from '#operator/resources/builtin/service.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { staleLine, staleMsOf, stalledKinds } from './staleness.ts';
import { requiredFailures } from './watch-trouble.ts';

function source(kind: ResourceKind, reason: Trouble['kind'], { ms = 30_000, size = 0, namespace = '' } = {}) {
  const unansweredMs = reason === 'absent' || reason === 'forbidden' ? 0 : ms;
  const listWatch = { size, failure: { ms, unansweredMs, trouble: { kind: reason, message: 'no' } } };
  return { failures: () => requiredFailures([{ kind, namespace, listWatch }], (name) => name === 'tenant') };
}

it.each([
  ['a required kind is forbidden', true, source(serviceKind, 'forbidden')],
  ['the token is refused', true, source(serviceKind, 'unauthorized')],
  ['a watch has only just begun to fail', false, source(serviceKind, 'failed', { ms: 29_000 })],
  ['an optional kind is missing', false, source(referenceGrantKind, 'absent')],
  ['an optional kind without objects is forbidden', false, source(referenceGrantKind, 'forbidden')],
  ['an optional kind with objects is forbidden', true, source(referenceGrantKind, 'forbidden', { size: 1 })],
  ['an optional kind fails', true, source(referenceGrantKind, 'unreachable')],
  ['a watched namespace is gone', false, source(serviceKind, 'forbidden', { namespace: 'tenant' })],
  ["another controller's kind fails", false, source({ ...referenceGrantKind, foreign: true }, 'failed')],
])('if %s, the replica is stale: %s', (_, isStale, watches) => {
  expect(staleMsOf(watches) > 0).toBe(isStale);
});

it('says since when and why, and counts no kind as stalled during an outage', () => {
  const watches = source(serviceKind, 'forbidden');
  expect(staleLine(watches, 60_000)).toMatch(/since 1970-01-01T00:00:30Z, because services cannot be read: no; grant/);
  const reach = createReach({ now: () => 0 });
  expect(stalledKinds(watches, { reach })).toEqual(['Service']);
  reach.failed(new Error('gone'));
  reach.lost();
  expect([stalledKinds(watches, { reach }), staleMsOf(watches)]).toEqual([[], 30_000]);
});
