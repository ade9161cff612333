// The stages of the operator that see every edit, without sources, proxies or fault boundaries: compile, status and the
// history of changes. An exception in any stage reaches the test, or is logged as an error, which fails the test too.

import type { CompileChange } from '#operator/compile/compile.ts';
import { ChangeHistory } from '#operator/control/changes/history.ts';
import type { SessionAcks } from '#operator/fleet/publish/acks.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { unitKinds } from '#proxy/common/contract/units/units.ts';
import { createCompiler, createStatusTable } from '../extensions.ts';
import { watchedLog } from '../logged-errors.ts';
import { FakeClock } from './fake-clock.ts';

export function startEditedControl(objects: readonly RawObject[]) {
  const compiler = createCompiler();
  const statuses = createStatusTable(() => Date.parse('2026-06-01'));
  const clock = new FakeClock();
  const askFleet = () => Promise.resolve({ answers: [], missing: [] });
  const history = new ChangeHistory({ compiler, kinds, askFleet, clock, log: watchedLog(), onBad() {} });
  const proxy: SessionAcks = {
    id: 'session',
    proxy: 'proxy',
    quarantined: false,
    holds: () => true,
    applied: (unit) => compiler.units().get(unit)?.inputs,
    rejected: new Map(),
  };
  /** Throws if a proxy would reject one of the new units. */
  const apply = (changes: readonly CompileChange[]): void => {
    history.compiling(changes);
    const delta = compiler.update(changes);
    for (const { unit } of delta.upserts) unitKinds[unit.kind].content.parse(unit.content);
    history.published(delta);
    statuses.update({ objects: changes, delta, acks: { sessions: [proxy] }, acked: 'all' });
  };
  apply(objects.map((object) => ({ type: 'upsert', object })));
  history.start();
  return { compiler, history, apply, [Symbol.dispose]: () => history[Symbol.dispose]() };
}
