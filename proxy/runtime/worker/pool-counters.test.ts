// The shared counters of a pool's policies, while the pool is edited or removed in the middle of a call.

import { expect, it, onTestFinished } from 'vitest';
import type { Unit, UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { CounterLease } from '#proxy/common/process/counter-lease.ts';
import { createArena, SharedArena } from '#proxy/runtime/threads/shared-arena.ts';
import { upstreamUnit } from '#test/support/fixtures/units.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { ask } from '#test/support/harness/upstream-call.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { Upstreams } from './upstreams.ts';

const counts = { size: 1, minimum: 1, failureRate: 50, slowRate: 100, trials: 1, codes: [] };
const policies: readonly [refusal: string, Partial<UpstreamContent>][] = [
  ['CircuitOpen', { breaker: { ...counts, window: 'calls', slowMs: 60_000, openMs: 60_000, trialMs: 0 } }],
  ['PoolFull', { maxConcurrent: 1, routeBackend: 'backend' }],
  ['PoolRateLimited', { rate: { name: 'p', timeout: 0, period: 60_000, perCycle: 1 } }],
];

async function withRunningCall(content: Partial<UpstreamContent>) {
  const arrived = Promise.withResolvers<() => void>();
  const origin = await startRawOrigin((connection) =>
    connection.onRequest(() => arrived.resolve(() => connection.send(answer('no', 'HTTP/1.1 503 Busy')))),
  );
  const { now, timer } = new FakeClock();
  const arena = new SharedArena(createArena(0, 100));
  const common = { now, counters: arena.counters };
  const upstreams = new Upstreams({ now, timer, common, random: () => 0, connectPolicy: allowAll });
  onTestFinished(async () => {
    upstreams.dispose();
    await origin[Symbol.asyncDispose]();
  });
  const unit = upstreamUnit('upstream/a', null, upstreamContentOf({ port: origin.port, content })) as Unit<'upstream'>;
  const rebuild = (): void => upstreams.prepare(unit, {}).commit();
  rebuild();
  const slot = upstreams.slots.slot(unit.name);
  const running = ask(slot);
  const respond = await arrived.promise;
  const finish = async (): Promise<void> => {
    respond();
    expect((await running).status).toBe(503);
  };
  return { arena, upstreams, slot, rebuild, finish, remove: () => upstreams.remove(unit.name) };
}

it.each(policies)('counts a call that began before an edit towards %s', async (refusal, content) => {
  const { arena, slot, rebuild, finish, remove } = await withRunningCall(content);
  rebuild();
  rebuild();
  // Only the circuit breaker counts a call at its end.
  if (content.breaker !== undefined) await finish();
  expect((await ask(slot)).failure?.code).toBe(refusal);
  remove();
  if (content.breaker === undefined) await finish();
  await expect.poll(() => arena.fill).toBe(0);
});

it.each(policies)('does not count towards %s in memory that was reused during the call', async (_, content) => {
  const { arena, finish, remove } = await withRunningCall(content);
  remove();
  const lease = new CounterLease('other');
  const reused = arena.counters('other', 600, lease);
  await finish();
  expect(new Set(reused.words)).toEqual(new Set([0]));
  lease.release();
  await expect.poll(() => arena.fill).toBe(0);
});

it.each(policies)('frees the counters of %s with the last request that holds a removed pool', async (_, content) => {
  const { arena, upstreams, slot, finish, remove } = await withRunningCall(content);
  const kept = upstreams.retired.keep(slot);
  remove();
  await finish();
  expect(arena.fill).toBeGreaterThan(0);
  kept?.release();
  await expect.poll(() => arena.fill).toBe(0);
});
