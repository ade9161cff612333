import { describe, expect, it } from 'vitest';
import { fleetTopics, mergeValues, readValues, type FleetTopic } from './fleet-topics.ts';
import { maxReportBytes } from '../messages.ts';

function merged(merge: FleetTopic['merge'], ...parts: Readonly<Record<string, unknown>>[]): unknown {
  const topic = { merge, maxKeys: 10 };
  const read = parts.map((part, index) => {
    const values = readValues(topic, part);
    if (values === null) throw new Error('not of the topic');
    // Parts later in the list are older.
    return { values, ageMs: index * 1_000 };
  });
  return mergeValues(topic, read).values;
}

describe('reports of several proxies', () => {
  it('are merged by the rule of their topic', () => {
    expect(merged('sum', { a: 1, b: 2 }, { b: 3 }, { c: 0 })).toEqual({ a: 1, b: 5, c: 0 });
    expect(merged('max', { a: 1 }, { a: 7 }, { a: 3 })).toEqual({ a: 7 });
    expect(merged('set', { a: ['y', 'x'] }, { a: ['x', 'b'] })).toEqual({ a: ['b', 'x', 'y'] });
  });

  it('are compared by the time since a value was set, including the time in transit', () => {
    const [first, second] = [
      { a: { value: 'first', ageMs: 500 }, b: { value: 1, ageMs: 5_000 } },
      { a: { value: 'second', ageMs: 0 }, b: { value: 2, ageMs: 0 } },
    ];
    expect(merged('newest', first, second)).toEqual({
      a: { value: 'first', ageMs: 500 },
      b: { value: 2, ageMs: 1_000 },
    });
  });

  it('share the busiest keys when there are more than the topic allows', () => {
    const values = Object.fromEntries(Array.from({ length: 3_000 }, (_, index) => [`key-${index}`, index]));
    const { values: shared, dropped } = mergeValues(fleetTopics.requests, [{ values, ageMs: 0 }]);
    expect([Object.keys(shared).length, dropped]).toEqual([1_000, 2_000]);
    expect(Math.min(...Object.values(shared).map(Number))).toBe(2_000);
  });

  it('always fit into a report', () => {
    const long = Object.fromEntries(Array.from({ length: 900 }, (_, index) => [`${index}`.padEnd(500, 'ä'), index]));
    const { values, dropped } = mergeValues(fleetTopics.requests, [{ values: long, ageMs: 0 }]);
    expect(Buffer.byteLength(JSON.stringify(values))).toBeLessThanOrEqual(maxReportBytes);
    expect(dropped).toBeGreaterThan(0);
    expect(values).toHaveProperty('899'.padEnd(500, 'ä'));
  });

  it.each([null, 7, { a: 'much' }, { a: -1 }, { a: NaN }, { ['k'.repeat(600)]: 1 }])(
    'are left out if they do not match the topic: %j',
    (payload) => expect(readValues(fleetTopics.requests, payload)).toBeNull(),
  );
});
