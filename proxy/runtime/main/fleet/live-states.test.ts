import { expect, it } from 'vitest';
import { stateLines } from '#operator/admin/explain/state-lines.ts';
import { fleetTopics, isFull, mergeValues, readValues } from '#proxy/common/contract/reports/fleet-topics.ts';
import { maxStates, type UnitState } from '#proxy/common/contract/reports/live-state.ts';
import { LiveStates } from './live-states.ts';

const ejected = {
  unit: 'u',
  kind: 'endpoint',
  subject: 'server 3',
  state: 'ejected',
  degraded: true,
  reason: 'five 503 responses',
};

function statesOf(ofThreads: readonly UnitState[]): LiveStates {
  const origins = [{ kind: 'Pipeline', namespace: 'shop', name: 'web' }];
  return new LiveStates({
    proxy: () => 'edge-1',
    ofThreads: () => Promise.resolve(ofThreads),
    unit: (name) => ({ kind: 'upstream', name, hash: '', origins, content: { title: 'main' } }),
  });
}

it('names the proxy, not its machine', async () => {
  expect(await statesOf([ejected]).collect()).toMatchObject([{ hosts: ['edge-1'] }]);
});

it('reports a state from several threads once, with its object, end and reason', async () => {
  const states = await statesOf([
    { ...ejected, forMs: 9000 },
    { ...ejected, forMs: 9001 },
  ]).collect();
  expect(stateLines({ states, proxies: 1, truncated: false }, Date.now())).toEqual([
    expect.stringMatching(
      /^Pipeline shop\/web \(main\): server 3 is ejected until \d\d:\d\d:\d\d: five 503 responses$/,
    ),
  ]);
});

it('keeps degraded states when there are too many, and fits them into a report', async () => {
  const states = statesOf([ejected]);
  states.add(() =>
    Array.from({ length: 5000 }, (_, n) => ({ ...ejected, unit: `${n}`, degraded: false, reason: 'x'.repeat(999) })),
  );
  expect(await states.collect()).toHaveLength(maxStates);
  const part = { values: readValues(fleetTopics.states, await states.part()) ?? {}, ageMs: 0 };
  const { values } = mergeValues(fleetTopics.states, [part, part]);
  expect(Object.values(values)[0]).toMatchObject({ unit: 'u', proxies: 2 });
  expect(isFull(fleetTopics.states, values)).toBe(true);
});

it('lets namespaces take turns, and the pools of a namespace too, in a proxy and in the merged list', async () => {
  const servers = (proxy: string) =>
    Array.from({ length: 2000 }, (_, n) => ({
      ...ejected,
      unit: 'upstream/blog/large/proxy/0',
      subject: `${proxy} ${n}`,
    }));
  const others = ['upstream/blog/small/proxy/0', 'upstream/Ingress/shop/web/app/proxy/0'];
  const parts = await Promise.all([
    statesOf(servers('first')).part(),
    statesOf([...servers('second'), ...others.map((unit) => ({ ...ejected, unit }))]).part(),
  ]);
  const { values } = mergeValues(
    fleetTopics.states,
    parts.map((part) => ({ values: part, ageMs: 0 })),
  );
  expect(Object.values(values)).toEqual(
    expect.arrayContaining(others.map((unit) => expect.objectContaining({ unit }))),
  );
});
