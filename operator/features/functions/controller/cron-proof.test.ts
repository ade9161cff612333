import { expect, it } from 'vitest';
import { createStore } from '#operator/control/store.ts';
import { cronProofKind } from '../compile/cron-guard.ts';
import { CronKey } from './cron-proof.ts';

it('lets proxies accept the key of the next CA before the leader calls with it', () => {
  const store = createStore();
  let ring = { issuing: 'first', next: 'first' };
  let changed = (): void => undefined;
  using key = new CronKey(store, {
    derive: (_, ca) => ring[ca ?? 'issuing'],
    onChange(listener) {
      changed = listener;
      return () => undefined;
    },
  });
  const steps = [ring, { issuing: 'first', next: 'second' }, { issuing: 'second', next: 'second' }].map((step) => {
    ring = step;
    changed();
    return [key.value, store.list(cronProofKind)[0]?.spec['keys']];
  });
  expect(steps).toEqual([
    ['first', ['first']],
    ['first', ['first', 'second']],
    ['second', ['second']],
  ]);
});
