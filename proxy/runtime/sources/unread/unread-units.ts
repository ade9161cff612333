// Resolves the marks by which an operator says that it could not read an input of a unit
// (proxy/common/contract/units/unread.ts). The runtime and the runner of functions pass each change through it, so the rest
// of a proxy never sees a mark or a placeholder.

import { diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { LiveChange, Rejection, UnitChange, WireUnit } from '#proxy/common/contract/messages.ts';
import { measureUnit } from '#proxy/common/contract/units/hash.ts';
import { unitReferences } from '#proxy/common/contract/units/references.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import { markOf, type StampsContent, stampsContent, type UnreadMark } from '#proxy/common/contract/units/unread.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { kindOfUnit } from '#proxy/common/contract/units/names.ts';
import { resolveInputs } from './resolve-inputs.ts';
import { resolvePolicies } from './resolve-policies.ts';
import type { UnitTable } from '../source.ts';

interface Resolved {
  /** The hash of the unit as the operator sent it, including the mark. */
  readonly hash: string;
  /** The proxy does not serve all of the unit, although it might if the inputs were read. */
  readonly isLacking: boolean;
  readonly rejection: Rejection | null;
  /** The IDs of the routes that stay closed until the operator has listed the policies (resolve-policies.ts). */
  readonly waiting: ReadonlySet<string>;
}

export class UnreadUnits {
  private readonly running: (name: string) => WireUnit | undefined;
  /** The contents of the units of kind `stamps`, by unit name. */
  private readonly stamps = new Map<string, StampsContent>();
  /** By name: the units that the operator currently marks as having unread inputs, and what the proxy did with each. */
  private readonly resolved = new Map<string, Resolved>();
  /** Units that keep running although the operator has removed them, because unread inputs may still call for them. */
  private retained = new Set<string>();
  /** The units that must not be removed: those from unread objects, long values of kept pipelines, and their references. */
  private needed = new Set<string>();

  constructor(running: (name: string) => WireUnit | undefined) {
    this.running = running;
  }

  /** The number of marked units that the proxy serves, and of those that it lacks. */
  get counts(): { readonly kept: number; readonly closed: number } {
    const closed = [...this.resolved.values()].filter(({ isLacking }) => isLacking).length;
    return { kept: this.resolved.size - closed, closed };
  }

  /** A key for each unit that the proxy lacks. Two proxies have the same key only if they serve the same parts of the unit. */
  get closedKeys(): string[] {
    const closed = [...this.resolved].filter(([, { isLacking }]) => isLacking);
    return closed.map(([name]) => shortDigest(`${name} ${this.running(name)?.hash ?? ''}`));
  }

  /** The keys of the objects whose units have the former content of a Secret or ConfigMap. */
  get outdated(): Set<string> {
    return new Set([...this.stamps.values()].flatMap(({ outdated = [] }) => outdated));
  }

  get rejections(): Rejection[] {
    return [...this.resolved.values()].flatMap(({ rejection }) => rejection ?? []);
  }

  /** The table as the operator has sent it, so that any replica sends exactly the units that it sees differently. */
  asSent({ version, entries }: UnitTable): UnitTable {
    if (this.resolved.size + this.retained.size === 0) return { version, entries };
    const running = Object.entries(entries).filter(([name]) => !this.retained.has(name));
    const marked = Array.from(this.resolved, ([name, { hash }]) => [name, hash] as const);
    return { version, entries: Object.fromEntries([...running, ...marked]) };
  }

  /** Returns the change to apply. Call it once for each change, in their order. */
  resolve(change: UnitChange): UnitChange {
    const hasMarks = change.upserts.some(({ content }) => markOf(content) !== null);
    const hasUnreadOrigins = change.upserts.some((unit) => Object.keys(stampsOf(unit)?.unreadOrigins ?? {}).length > 0);
    if (!hasMarks && !hasUnreadOrigins && this.resolved.size + this.retained.size === 0) {
      this.takeStamps(change);
      return change;
    }
    const known = new Set([...this.stamps.values()].flatMap(({ stamps }) => stamps));
    this.takeStamps(change);
    for (const name of change.removes) this.resolved.delete(name);
    const upserts = new Map<string, WireUnit>();
    const closed: string[] = [];
    for (const offered of change.upserts) {
      this.retained.delete(offered.name);
      const unit = this.resolveUnit(offered, known);
      if (unit === null) closed.push(offered.name);
      else upserts.set(unit.name, unit);
    }
    const unwanted = [...new Set([...change.removes, ...this.retained])];
    this.needed = this.neededUnits(unwanted, known, (name) => upserts.get(name) ?? this.running(name));
    this.retained = new Set(unwanted.filter((name) => this.needed.has(name)));
    const removes = [...unwanted.filter((name) => !this.needed.has(name)), ...closed];
    return { version: change.version, upserts: [...upserts.values()], removes };
  }

  /** The unit of an unread certificate is empty, so the unit table keeps the current certificate by itself. */
  resolveLive(change: LiveChange): LiveChange {
    for (const name of change.removes) this.resolved.delete(name);
    for (const { name, hash, content } of change.upserts) {
      this.retained.delete(name);
      if (markOf(content) === null) this.resolved.delete(name);
      else
        this.resolved.set(name, {
          hash,
          isLacking: this.running(name) === undefined,
          rejection: null,
          waiting: new Set(),
        });
    }
    if (this.needed.size === 0) return change;
    for (const name of change.removes) if (this.needed.has(name)) this.retained.add(name);
    return { ...change, removes: change.removes.filter((name) => !this.needed.has(name)) };
  }

  private takeStamps({ upserts, removes }: UnitChange): void {
    for (const name of removes) this.stamps.delete(name);
    for (const unit of upserts) {
      const content = stampsOf(unit);
      if (content !== undefined) this.stamps.set(unit.name, content);
    }
  }

  /** Returns null if the unit must not run. `known` has the stamps from before the change. */
  private resolveUnit(wire: WireUnit, known: ReadonlySet<string>): WireUnit | null {
    const mark = markOf(wire.content);
    const waited = this.resolved.get(wire.name)?.waiting ?? new Set<string>();
    this.resolved.delete(wire.name);
    if (mark === null) return wire;
    const { unread: _mark, ...unmarked } = mappingOf(wire.content);
    const withContent = (content: unknown): AnyUnit => asUnit({ ...wire, content });
    const current = this.running(wire.name);
    const running = current && asUnit(current);
    const isUnchanged = (placeholder: string): boolean => known.has(mark.inputs[placeholder]?.stamp ?? '');
    const inputs =
      Object.keys(mark.inputs).length === 0
        ? { content: unmarked, isClosed: false }
        : resolveInputs(withContent(unmarked), running, isUnchanged);
    const { content, waiting } =
      mark.policies === undefined || inputs.content === null
        ? { content: inputs.content, waiting: new Set<string>() }
        : resolvePolicies(withContent(inputs.content), { running, waited, isOverdue: mark.policies.isOverdue });
    const isLacking = inputs.isClosed || waiting.size > 0;
    // A rejection of a unit of Consumers would be reported on all of its Consumers. The operator tells those concerned.
    const rejection = isLacking && wire.kind !== 'consumers' ? rejectionOf(wire, mark, inputs.isClosed) : null;
    this.resolved.set(wire.name, { hash: wire.hash, isLacking, rejection, waiting });
    if (content === null) return null;
    if (current !== undefined && content === current.content) return current;
    const { kind, name, origins } = wire;
    return { kind, name, origins, content, hash: measureUnit(asUnit(wire).kind, name, content, origins).hash };
  }

  private neededUnits(
    unwanted: readonly string[],
    known: ReadonlySet<string>,
    find: (name: string) => WireUnit | undefined,
  ): Set<string> {
    const origins = [...this.stamps.values()].flatMap(({ unreadOrigins }) => Object.entries(unreadOrigins));
    const unchanged = new Set(origins.filter(([, stamp]) => known.has(stamp)).map(([key]) => key));
    const isOfUnread = (unit: string): boolean =>
      find(unit)?.origins.some(({ kind, namespace, name }) => unchanged.has(`${kind}/${namespace}/${name}`)) === true;
    const needed = new Set(unwanted.filter(isOfUnread));
    const addReferences = (name: string): void => {
      const unit = find(name);
      for (const reference of unit === undefined ? [] : unitReferences(asUnit(unit))) needed.add(reference);
    };
    // Only a pipeline can refer to units that the operator does not know, namely its long values.
    for (const [name, { isLacking }] of this.resolved) {
      const unit = !isLacking && kindOfUnit(name) === 'pipeline' ? find(name) : undefined;
      const references = unit === undefined ? [] : unitReferences(asUnit(unit));
      for (const reference of references) if (kindOfUnit(reference) === 'value') needed.add(reference);
    }
    // The loop also visits the names that it adds.
    for (const name of needed) addReferences(name);
    return needed;
  }
}

/** Type-safe enough to inspect: the operator has compiled the unit, and data threads validate it before it runs. */
function asUnit(wire: WireUnit): AnyUnit {
  return wire as AnyUnit;
}

function stampsOf({ kind, content }: WireUnit): StampsContent | undefined {
  return kind === 'stamps' ? stampsContent.safeParse(content).data : undefined;
}

function rejectionOf({ name, origins }: WireUnit, { inputs, policies }: UnreadMark, isOfInputs: boolean): Rejection {
  const titles = isOfInputs ? Object.values(inputs).flatMap(({ objects }) => objects) : (policies?.kinds ?? []);
  const message = `the operator cannot read ${[...new Set(titles)].join(', ')}, and the proxy has no unchanged version to keep, so requests are refused; the operator's log has the cause`;
  return { unit: name, diagnostics: origins.map((origin) => diagnostic('InputUnread', origin, '', message)) };
}
