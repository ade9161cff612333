import { describe, expect, test } from 'vitest';
import type { Announcement, Announcer } from '../discovery/driver.ts';
import { RegistryError } from '../discovery/registry-error.ts';
import { serviceRegistrySchema } from '../resources/service-registry.ts';
import { AnnouncementReconciler } from './reconciler.ts';

const spec = serviceRegistrySchema.parse({ type: 'nacos', endpoints: ['registry.test:8848'] });
const entry = (id: string, port: number): Announcement => ({ id, service: 'orders', address: '10.0.0.1', port });

/** The writes and rounds of a reconciler, up to its first success. The registry refuses `bad` once. */
async function stepsOf(present: Announcement[], wanted: Announcement[], mayWrite = true): Promise<string[]> {
  const steps: string[] = [];
  const note = (step: string): Promise<void> => {
    const refuses = step === 'put bad' && !steps.includes(step);
    steps.push(step);
    return refuses ? Promise.reject(new RegistryError('BadResponse', 'the registry answered 500')) : Promise.resolve();
  };
  const announcer: Announcer = {
    list: () => Promise.resolve(present),
    put: (_transport, _owner, { id }) => note(`put ${id}`),
    remove: (_transport, _owner, { id }) => note(`remove ${id}`),
  };
  const done = Promise.withResolvers<void>();
  const onRound = (failure: RegistryError | null): void => {
    steps.push(failure?.message ?? 'done');
    if (failure === null || !mayWrite) done.resolve();
  };
  const access = { spec, credentials: {}, allows: () => false, owner: 'us', compareMs: 3_600_000 };
  const options = { ...access, announcer: () => Promise.resolve(announcer), mayWrite: () => mayWrite, onRound };
  await using _reconciler = new AnnouncementReconciler(options, wanted);
  await done.promise;
  return steps;
}

describe('the reconciler of announcements', () => {
  test('adds before it withdraws, and leaves correct entries alone', async () => {
    const steps = await stepsOf([entry('old', 1), entry('same', 2)], [entry('same', 2), entry('new', 3)]);
    expect(steps).toEqual(['put new', 'remove old', 'done']);
  });

  test('withdraws first if the new entry has the same address', async () => {
    expect(await stepsOf([entry('old', 1)], [entry('new', 1)])).toEqual(['remove old', 'put new', 'done']);
  });

  test('continues after a refusal, and retries that entry soon', async () => {
    const steps = await stepsOf([], [entry('bad', 1), entry('good', 2)]);
    expect(steps).toEqual(['put bad', 'put good', 'service "orders": the registry answered 500', 'put bad', 'done']);
  });

  test('writes nothing without the Lease', async () => {
    expect(await stepsOf([entry('old', 1)], [], false)).toEqual(['this replica could not renew its Lease']);
  });
});
