// A compiler, and the decisions of a proxy's main thread on its units, without threads or sockets.

import { type CompileChange, createCompiler } from '#operator/compile/compile.ts';
import { Views } from '#operator/fleet/publish/views/views.ts';
import type { Rejection, WireUnit } from '#proxy/common/contract/messages.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import { FormerUnits } from '#proxy/runtime/main/former/former-units.ts';
import { withWholeGroups } from '#proxy/runtime/main/pipeline-groups.ts';
import { UnitTable } from '#proxy/runtime/main/unit-table.ts';
import { UnreadUnits } from '#proxy/runtime/sources/unread/unread-units.ts';
import { compiledMark, slowClusterOptions } from './slow-cluster.ts';

export class UnitOperator {
  private readonly compiler = createCompiler(slowClusterOptions);
  private readonly views = new Views();

  update(changes: readonly CompileChange[]): this {
    this.views.update(this.compiler.update(changes));
    return this;
  }

  units(): WireUnit[] {
    const view = this.views.of(['default']);
    return [...view.names()].flatMap((name) => (view.unit(name)?.unit as WireUnit | undefined) ?? []);
  }
}

export class UnitProxy {
  private readonly table = new UnitTable();
  private readonly unread = new UnreadUnits((name) => this.table.accepted.get(name));
  readonly former = new FormerUnits(this.table, () => this.unread.outdated);
  /** The running units by name. */
  readonly running = new Map<string, AnyUnit>();

  /** `release` is null for the operator of a folder. A pipeline with Rego source is rejected, as by a data thread. */
  follow(units: readonly WireUnit[], release: string | null = '1'): this {
    const { table, unread, former, running } = this;
    const { entries } = unread.asSent(former.asSent(table.sent()));
    const names = new Set(units.map(({ name }) => name));
    const resolved = unread.resolve({
      version: '',
      upserts: units.filter(({ name, hash }) => entries[name] !== hash),
      removes: Object.keys(entries).filter((name) => !names.has(name)),
    });
    former.begin(resolved, release ?? undefined);
    const change = withWholeGroups(table.news(resolved), table);
    const failed = change.upserts.filter(hasRegoSource).map(({ name }): Rejection => ({ unit: name, diagnostics: [] }));
    const closures = former.decide(change, failed);
    const upserts = [...change.upserts.filter(({ name }) => !closures.units.has(name)), ...closures.units.values()];
    table.apply({ ...change, upserts }, failed);
    closures.commit();
    for (const name of change.removes) running.delete(name);
    for (const unit of upserts) if (!table.rejected.has(unit.name)) running.set(unit.name, unit as AnyUnit);
    return this;
  }

  /** Whether a pipeline runs although the operator has sent another version of it. */
  isKept(pipeline: string): boolean {
    return this.table.rejected.has(pipeline) && this.running.has(pipeline);
  }
}

export function hasRegoSource(wire: WireUnit): boolean {
  const unit = wire as AnyUnit;
  return (
    unit.kind === 'pipeline' &&
    unit.content.filters.some(
      ({ kind, spec, values = {} }) =>
        kind === 'OPAFilter' &&
        (typeof spec['policy'] === 'string' ||
          Object.values(values).some((value) => !atob(value).startsWith(compiledMark))),
    )
  );
}
