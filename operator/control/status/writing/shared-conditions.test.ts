import { expect, it } from 'vitest';
import { kinds } from '#operator/startup/extensions.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { WriterWorld } from '#test/support/kubernetes/fakes/writer-world.ts';
import type { Condition } from '../conditions.ts';
import { withKstatus } from './kstatus.ts';
import { conditionsBody, readConditions } from './status-body.ts';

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
    look(className: string, state: State, { isNeeded = true, generation = 1 } = {}): boolean {
      const about = { kind: kinds.get('Pipeline'), className, present, now: 0, isNeeded: () => isNeeded };
      const body = conditionsBody(conditionsOf(state, generation), about) as typeof present | null;
      const others = present.classes.filter((each) => each.className !== className);
      if (body !== null) present = { ...present, ...body, classes: [...others, ...body.classes] };
      return body !== null;
    },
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

it.each(['unresolved', 'invalid'] as const)(
  'never shows that a gateway without a route finds the object %s',
  (state) => {
    const { look, reason } = sharedPipeline();
    for (const generation of [1, 2]) {
      if (generation === 1) look('public', 'runs');
      expect(look('inner', state, { isNeeded: false, generation })).toBe(true);
      expect(reason()).toBe('Programmed');
    }
  },
);

it.each(allStates)('gets past the entry that a removed release has left in the state %s', (state) => {
  const { look, reason } = sharedPipeline();
  look('live', 'runs');
  look('removed', state);
  look('live', 'runs');
  expect(reason()).toBe('Programmed');
  look('live', 'unresolved');
  expect(reason()).toBe('Refused');
});

it.each([true, false])('finds out whether a route needs a refused Filter: %s', async (isNeeded) => {
  const key = 'Filter/default/broken';
  using world = new WriterWorld([
    rawObject('Filter', 'broken', { kind: 'Mock', rules: 7 }),
    rawObject('Pipeline', 'app', { filters: [{ name: 'shared', filterRef: { name: 'broken' } }] }),
    rawObject('HTTPServer', 'web', { port: 8080, rules: [{ paths: [{ backend: isNeeded ? 'app' : 'other' }] }] }),
  ]);
  const conditions = conditionsOf('runs');
  world.overwrite(key, { classes: [{ className: 'other', conditions }], conditions });
  world.ack();
  await world.settle(60_000);
  const written = world.sent.find(({ path }) => path.includes('/filters/'))?.body['status'];
  expect('conditions' in (written as object)).toBe(isNeeded);
});
