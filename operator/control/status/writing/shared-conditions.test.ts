import { expect, it } from 'vitest';
import { kinds } from '#operator/startup/extensions.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { WriterWorld } from '#test/support/kubernetes/fakes/writer-world.ts';
import type { Condition } from '../conditions.ts';
import { mergedAncestors } from '../policy-ancestors.ts';
import { withKstatus } from './kstatus.ts';
import { withoutRoute } from './shared-conditions.ts';
import { conditionsBody, conditionsOfOthers, readConditions } from './status-body.ts';

/** The status of Accepted, ResolvedRefs and Programmed, and the reason of Programmed. */
const states = {
  runs: 'True True True Programmed',
  unresolved: 'True False False Refused',
  invalid: 'False True False Refused',
  rejected: 'True True False BuildFailed',
  unused: 'True True False Unused',
  unusedAndUnresolved: 'True False False Unused',
  pending: 'True True Unknown Pending',
  noProxy: 'True True False NoProxy',
};
type State = keyof typeof states;
const allStates = Object.keys(states) as State[];

function conditionsOf(state: State, observedGeneration = 1): readonly Condition[] {
  const words = states[state].split(' ');
  return withKstatus(
    ['Accepted', 'ResolvedRefs', 'Programmed'].map(
      (type, at) => ({ type, status: words[at], reason: words[3], message: '', observedGeneration }) as Condition,
    ),
  );
}

function sharedPipeline() {
  let present = { classes: [] as { className: string }[] };
  return {
    /** Returns whether the gateway has written. */
    look: (className: string, state: State, { isNeeded = true } = {}): boolean => {
      const about = { kind: kinds.get('Pipeline'), className, present, now: 0 };
      const conditions = withoutRoute(conditionsOf(state), isNeeded ? [] : conditionsOfOthers(className, present));
      const body = conditionsBody(conditions, about) as typeof present | null;
      const others = present.classes.filter((each) => each.className !== className);
      if (body !== null) present = { ...present, ...body, classes: [...others, ...body.classes] };
      return body !== null;
    },
    isHealthy: () =>
      !readConditions(present).some(
        ({ type, status }) => ['Stalled', 'Reconciling'].includes(type) && status === 'True',
      ),
    reason: () => readConditions(present).find(({ type }) => type === 'Programmed')?.reason,
  };
}

it.each(allStates)(
  'ends the conflict between a gateway in the state %s and any other after one correction',
  (first) => {
    for (const second of allStates) {
      for (const isNeeded of [true, false]) {
        const { look } = sharedPipeline();
        const round = (): boolean[] => [look('a', first), look('b', second, { isNeeded })];
        expect([round(), round(), round()][2], second).toEqual([false, false]);
      }
    }
  },
);

it.each(['unresolved', 'invalid', 'unusedAndUnresolved'] as const)(
  'does not show that a gateway without a route finds the object %s, whichever gateway writes first',
  (state) => {
    for (const healthy of ['runs', 'unused'] as const) {
      for (const order of [
        ['public', 'inner', 'third'],
        ['inner', 'public', 'inner', 'public'],
      ]) {
        const { look, isHealthy } = sharedPipeline();
        for (const name of order) look(name, name === 'public' ? healthy : state, { isNeeded: false });
        expect(isHealthy(), `${healthy}: ${order.join()}`).toBe(true);
      }
    }
  },
);

it('shows an error that both gateways find, although neither has a route', () => {
  const { look, reason } = sharedPipeline();
  for (const name of ['a', 'b', 'a']) look(name, 'invalid', { isNeeded: false });
  expect(reason()).toBe('Refused');
});

it.each(allStates)('gets past the entry that a removed release has left in the state %s', (state) => {
  const { look, reason } = sharedPipeline();
  look('live', 'runs');
  look('removed', state);
  look('live', 'runs');
  expect(reason()).toBe('Programmed');
  look('live', 'unresolved');
  expect(reason()).toBe('Refused');
});

const brokenKey = 'Filter/default/broken';
const broken = rawObject('Filter', 'broken', { kind: 'Mock', rules: 7 });
const app = rawObject('Pipeline', 'app', { filters: [{ name: 'shared', filterRef: { name: 'broken' } }] });
const entryOfOther = (generation = 1) => ({ className: 'other', conditions: conditionsOf('runs', generation) });

it('follows the routes that begin and cease to need a refused Filter', async () => {
  const route = rawObject('HTTPServer', 'web', { port: 8080, rules: [{ paths: [{ backend: 'app' }] }] });
  using world = new WriterWorld([broken, app], { [brokenKey]: { classes: [entryOfOther()] } });
  const showsError = async (): Promise<boolean> => {
    await world.settle(60_000);
    const conditions = readConditions(world.statusOf(brokenKey));
    // An API server may refuse a write that leaves the conditions out.
    expect(conditions).not.toEqual([]);
    return conditions.some(({ type, status }) => type === 'Stalled' && status === 'True');
  };
  expect(await showsError()).toBe(false);
  world.put(route);
  expect(await showsError()).toBe(true);
  world.remove(route);
  expect(await showsError()).toBe(false);
  expect(world.writer.contested).toBe(0);
});

it.each([
  ['at once if there is no other gateway', {}, true],
  ['after another gateway has had time to accept it', { [brokenKey]: { classes: [entryOfOther()] } }, false],
])('reports a bad edit of an object without a route %s', async (_, before, isAtOnce) => {
  using world = new WriterWorld([{ ...broken, generation: 2 }], before);
  await world.settle(1000);
  expect('conditions' in world.statusOf(brokenKey)).toBe(isAtOnce);
  await world.settle(5000);
  expect(readConditions(world.statusOf(brokenKey)).at(-1)).toMatchObject({ type: 'Stalled', status: 'True' });
});

it.each([
  ['Accepted', 'web', ['other']],
  ['Accepted', 'api', ['other', 'own']],
  ['TargetNotFound', 'web', ['other', 'own']],
])('calls the target web missing unless another gateway has found it: %s %s', (found, target, expected) => {
  const entry = (controllerName: string, name: string, reason: string) => ({
    controllerName,
    ancestorRef: { kind: 'Gateway', name },
    conditions: [{ reason, observedGeneration: 1 }],
  });
  const own = entry('own', 'web', 'TargetNotFound');
  const merged = mergedAncestors([own], [own, entry('other', target, found)], { generation: 1, time: '' });
  expect(merged.map((each) => each['controllerName'])).toEqual(expected);
});
