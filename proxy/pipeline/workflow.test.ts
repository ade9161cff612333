import { expect, it } from 'vitest';
import { ConnectionMemory } from '#proxy/protocols/exchange/client-memory.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { startFlow, testPeer, testRequest } from '#test/support/harness/pipeline-deps.ts';
import { refusalToKeep } from './assembly/built-memory.ts';
import { Context } from './context.ts';
import { fixedConfiguration, SharedState } from './shared-state.ts';
import { AbandonedWorkflows, Workflow } from './workflow.ts';

const left = new ProxyError('ClientAbort', 'the client has left');
const connection = () => new ConnectionMemory({ shed() {} }, '192.0.2.77');

/** A begun workflow whose only node never ends. */
function begin() {
  const clock = new FakeClock();
  const warnings: string[] = [];
  const abandoned = new AbandonedWorkflows({ timer: clock.timer, warn: (_, message) => warnings.push(message) });
  const memory = connection();
  const shared = new SharedState(
    fixedConfiguration,
    { peer: { ...testPeer, memory }, startedAt: 0, inform() {} },
    '',
    null,
  );
  const ctx = new Context(testRequest(), shared);
  const { ends } = startFlow({ filters: [{ name: 'wait' }] }, { wait: () => ctx.defer() }, ctx);
  const workflow = Object.assign(new Workflow(abandoned), { isBegun: true });
  return { clock, warnings, abandoned, memory, ctx, ends, workflow };
}

it('cuts a workflow 60 s after its client has left, and only then ends the request', () => {
  const { clock, warnings, abandoned, ctx, ends, workflow } = begin();
  let isDone = false;
  expect([workflow.outlives(ctx, left), workflow.postpones(() => (isDone = true))]).toEqual([true, true]);
  clock.advance(59_999);
  expect([ends, isDone]).toEqual([[], false]);
  clock.advance(1);
  expect([ends, isDone, abandoned.running.size]).toEqual([['aborted'], true, 0]);
  expect(warnings).toEqual([expect.stringContaining('a begun workflow was cut')]);
});

it('charges the address of a client that has left, also if the client connects again', () => {
  const { clock, memory, ctx, workflow } = begin();
  memory.close();
  workflow.outlives(ctx, left);
  const next = connection();
  expect(next.weight).toBeGreaterThan(0);
  workflow.end();
  expect([next.weight, clock.pending]).toEqual([0, 0]);
});

it('lets a begun workflow build its requests although its client exceeds its memory share', () => {
  const { memory, ctx, workflow } = begin();
  Object.defineProperty(memory, 'over', { value: true });
  expect(refusalToKeep(ctx, 1_000_000)?.code).toBe('Overloaded');
  ctx.shared.workflow = workflow;
  expect(refusalToKeep(ctx, 1_000_000)).toBeNull();
});

it('does not go on if the proxy itself has cut the request', () => {
  const { ctx, workflow } = begin();
  expect(workflow.outlives(ctx, new ProxyError('Overloaded', 'out of memory'))).toBe(false);
});
