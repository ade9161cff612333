import { expect, it } from 'vitest';
import type { ObjectWait } from '#operator/control/sources/object-event.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { createCompiler } from '#test/support/extensions.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { createStatusTable } from './status.ts';

const pipeline = rawObject('Pipeline', 'app', {
  filters: [{ name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 200 }] }],
});
const foreignIngress = rawObject('Ingress', 'web', { ingressClassName: 'other' });

/** The status while generation 2 of `object` waits, and after the wait has ended without a compile. */
function statusesOf(object: RawObject, served: readonly RawObject[]) {
  const waits = new Map<string, ObjectWait>();
  const table = createStatusTable({ kinds, statuses: [], now: () => 0, waits });
  const objects = served.map((each) => ({ type: 'upsert' as const, object: each }));
  table.update({ objects, delta: createCompiler().update(objects) });
  const key = keyOf(object);
  const before = table.all.get(key);
  waits.set(key, { object: { ...object, generation: 2 }, inputs: ['Secret/default/key'] });
  table.update({ stale: [key] });
  const during = table.all.get(key);
  waits.clear();
  table.update({ stale: [key] });
  return { before, during, after: table.all.get(key) };
}

it.each([
  ['an edited', [pipeline]],
  ['a new', []],
])('tells that %s object waits, and for what', (_, served) => {
  const { before, during, after } = statusesOf(pipeline, served);
  const message = 'the newest version waits until the operator has read the changed Secret default/key';
  expect(during?.conditions.at(-1)).toEqual({
    type: 'Programmed',
    status: 'Unknown',
    reason: 'InputPending',
    message,
    observedGeneration: 2,
  });
  expect(after).toEqual(before);
});

it.each([
  ['an edited', [foreignIngress]],
  ['a new', []],
])('says nothing about %s Ingress of another controller', (_, served) => {
  const { before, during } = statusesOf(foreignIngress, served);
  expect(during).toEqual(before);
});
