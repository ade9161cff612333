import { expect, it } from 'vitest';
import { logTo } from '#proxy/common/process/log.ts';
import { waitBeforeReady } from './bounded-wait.ts';
import type { ReadinessGate, Runtime } from './runtime.ts';

function newProxy() {
  const state = { isLacking: true, expire: (): void => {} };
  const gates: ReadinessGate[] = [];
  const runtime: Partial<Runtime> = {
    addGate: (gate) => void gates.push(gate),
    setTimer: (_key, _ms, run) => void (state.expire = run),
  };
  waitBeforeReady(
    runtime as Runtime,
    logTo(() => {}),
    { reason: 'waiting', maxMs: 1, isLacking: () => state.isLacking },
  );
  gates[0]?.begin();
  return { state, notReady: () => gates[0]?.notReady() };
}

it('ends when nothing is lacking, and does not begin again in a proxy that has been ready', () => {
  const { state, notReady } = newProxy();
  expect([true, false, true].map((isLacking) => Object.assign(state, { isLacking }) && notReady())).toEqual([
    'waiting',
    null,
    null,
  ]);
});

it('ends after its time although something is lacking', () => {
  const { state, notReady } = newProxy();
  state.expire();
  expect(notReady()).toBeNull();
});
