// Incremental computation. A cell is one step for one key. While it runs, the graph records which cells it reads, and runs
// it again only if one of their values has changed. The cost of a change therefore depends on what uses it, and equal inputs
// always give equal results.
//
//   input ──▶ cell ──▶ cell ──▶ output          an arrow goes from a lower level to a higher one, never back
//
// If the new value of a cell is the `same` as the old one, its readers do not run. Cells without readers are removed.
// operator/compile/compile.ts runs the graph. The other folders of compile, the dialects and the features define its steps.

import { messageOf } from '#proxy/common/primitives/errors.ts';

/** The levels of cells, named after their main members. Inputs have level 0. */
export const levels = {
  lookups: 1,
  listenerPorts: 2,
  listenerHosts: 3,
  objects: 4,
  parents: 5,
  pipelines: 6,
  holders: 7,
  hosts: 8,
  hostTables: 9,
  servers: 10,
  routes: 11,
  sidecars: 12,
} as const;

/** A kind of step. Steps may only read kinds of a lower `level`, and hold those of their own level too. */
export interface CellKind<T> {
  readonly name: string;
  readonly level: (typeof levels)[keyof typeof levels];
  /** `before` may be reused to save work, but must not influence the value. */
  compute(key: string, read: Reader, before: T | undefined): T;
  same(before: T, after: T): boolean;
  /**
   * Set for a step that reads only inputs and makes only units of endpoints. Such units may be published while another
   * compile is still running (overtaking.ts).
   */
  readonly overtakes?: true;
}

/** A kind whose values are set by the caller. */
export interface InputKind<T> {
  readonly name: string;
  readonly level: 0;
  /** Value of keys that are not set. */
  readonly absent: T;
  /** A setting that is made before any cell reads it. Its readers, which may be all cells, need not be recorded. */
  readonly constant?: true;
  /** The input only says when its readers must look again. An absent key is no failed lookup, so `onMiss` is not called. */
  readonly isSignal?: true;
}

/** A place where extensions can plug in. The file that needs it declares it, and extensions call provide(). */
export interface Hook<T> {
  readonly name: string;
  /** Never set. It only carries the type. */
  readonly type?: T;
}

export type Provided = readonly [hook: Hook<unknown>, value: unknown];

export function provide<T>(hook: Hook<T>, value: NoInfer<T>): Provided {
  return [hook, value];
}

export interface Reader {
  /** What extensions have provided, in their order. It never changes, so it is not recorded as a dependency. */
  provided<T>(hook: Hook<T>): readonly T[];
  /** Returns the value. The reading cell runs again when it changes. */
  get<T>(kind: CellKind<T> | InputKind<T>, key: string): T;
  /** Keeps the cell alive without depending on its value, for cells that are outputs themselves. */
  hold<T>(kind: CellKind<T>, key: string): void;
}

/** A changed output. `before` or `after` is undefined if the output is new or removed. */
export interface CellChange {
  readonly kind: string;
  readonly key: string;
  readonly before: unknown;
  readonly after: unknown;
}

interface Cell {
  readonly kind: CellKind<unknown> | InputKind<unknown>;
  readonly key: string;
  value: unknown;
  /** Cells that this one reads or holds. Inputs, which are most cells, have neither this field nor the next. */
  reads?: readonly Cell[];
  /** The subset of `reads` that it only holds. */
  holds?: Cell | ReadonlySet<Cell> | null;
  /** Cells that read or hold this one. Most have one or two, and a million Sets would dominate memory use. */
  readers: Cell | Cell[] | Set<Cell> | null;
  /** An output: kept even without readers. */
  wanted: boolean;
}

interface GraphOptions {
  /** Called for each step that runs. */
  readonly trace?: ((step: string) => void) | undefined;
  /** Called when a step reads an input that is not set. */
  readonly onMiss?: ((input: string, key: string) => void) | undefined;
  /** Supplies the inputs that this graph does not set, as they were when `base` last settled. It is only read. */
  readonly base?: Graph;
  /** Default: that of `base`. */
  readonly provided?: readonly Provided[];
}

/** An exception of a step. It names the step, and has the stack of the original exception. */
export class StepError extends Error {
  constructor(step: string, cause: unknown) {
    super(`compile step "${step}" failed: ${messageOf(cause)}`, { cause });
    if (cause instanceof Error) this.stack = `${this.message}\n${cause.stack}`;
  }
}

const nothing: readonly Cell[] = [];

export class Graph {
  /** By kind, then by key. */
  private readonly cells = new Map<string, Map<string, Cell>>();
  private readonly dirty: Set<Cell>[] = [];
  /** The cells that the current update has changed, with their values before it. */
  private readonly changed = new Map<Cell, unknown>();
  /** The inputs that were set since the graph last settled, with their values then. Null until the graph first settles. */
  private formerInputs: Map<Cell, unknown> | null;
  private orphans = new Set<Cell>();
  private readonly options: GraphOptions;
  private readonly provided: Reader['provided'];

  constructor(options: GraphOptions = {}) {
    this.options = options;
    this.formerInputs = options.base === undefined ? null : new Map();
    const byHook = Map.groupBy(options.provided ?? [], ([hook]) => hook);
    const values = new Map([...byHook].map(([hook, all]) => [hook, all.map(([, value]) => value)]));
    // Type-safe because provide() pairs each hook with its type of value.
    this.provided = options.base?.provided ?? (<T>(hook: Hook<T>) => (values.get(hook) ?? nothing) as readonly T[]);
  }

  /** Sets an input, or removes it if the value is `absent`. Set a group again after changing it in place. */
  set<T>(kind: InputKind<T>, key: string, value: T): void {
    this.markReadersDirty(this.store(kind, key, value));
  }

  /** Sets an input without running its readers again. The caller must signal the readers of the part that differs. */
  setQuietly<T>(kind: InputKind<T>, key: string, value: T): void {
    this.store(kind, key, value);
  }

  /** The value that was last set for an input. */
  input<T>(kind: InputKind<T>, key: string): T {
    const cell = this.find(kind, key);
    return ((cell === undefined ? this.options.base?.settledInput(kind, key) : cell.value) ?? kind.absent) as T;
  }

  /** The value that an input had when the graph last settled. Until the graph first settles, that is the current value. */
  settledInput<T>(kind: InputKind<T>, key: string): T {
    const cell = this.find(kind, key);
    if (cell === undefined || this.formerInputs?.has(cell) !== true) return this.input(kind, key);
    return this.formerInputs.get(cell) as T;
  }

  /** Whether the value of an input may be changed in place. Otherwise settledInput() still needs that value. */
  ownsInput<T>(kind: InputKind<T>, key: string): boolean {
    const cell = this.find(kind, key);
    return this.formerInputs === null || (cell !== undefined && this.formerInputs.has(cell));
  }

  /** Whether no input was set since the graph last settled. */
  get isSettled(): boolean {
    return this.formerInputs?.size === 0;
  }

  /** The steps that have read an input. */
  *stepsReading<T>(kind: InputKind<T>, key: string): Generator<{ kind: CellKind<unknown>; key: string }> {
    const cell = this.find(kind, key);
    for (const reader of cell === undefined ? nothing : readersOf(cell))
      if ('compute' in reader.kind) yield { kind: reader.kind, key: reader.key };
  }

  /** Adds or removes a cell as an output. */
  want<T>(kind: CellKind<T>, key: string, wanted: boolean): void {
    const known = this.find(kind, key);
    if (known === undefined && !wanted) return;
    const cell = known ?? this.create(kind, key);
    cell.wanted = wanted;
    if (known === undefined) this.markDirty(cell);
    if (!wanted) this.orphans.add(cell);
  }

  /** Runs up to `count` outdated cells, and the cells they read. Returns false if none are left. A cell that throws stays outdated. */
  advance(count: number): boolean {
    let left = count;
    for (let level = 0; level < this.dirty.length; level++) {
      const cells = this.dirty[level];
      if (cells === undefined) continue;
      for (const cell of cells) {
        // Cells without readers wait: a later cell may still read them, otherwise sweep() removes them.
        if (!alive(cell)) continue;
        if (left-- === 0) return true;
        cells.delete(cell);
        this.run(cell);
      }
    }
    return false;
  }

  /** Runs all outdated cells and returns the changed outputs. */
  settle(): CellChange[] {
    this.advance(Number.POSITIVE_INFINITY);
    this.sweep();
    const changes: CellChange[] = [];
    for (const [cell, before] of this.changed) {
      const after = cell.value;
      if (before !== undefined || after !== undefined) {
        changes.push({ kind: cell.kind.name, key: cell.key, before, after });
      }
    }
    this.changed.clear();
    this.formerInputs = new Map();
    return changes;
  }

  /** Evaluates `question` on the current inputs. Cells that only it needs go when the graph next settles. */
  ask<T>(question: (read: Reader) => T): T {
    const get = (kind: CellKind<unknown> | InputKind<unknown>, key: string): unknown => {
      const cell = this.settled(kind, key);
      if (!alive(cell)) this.orphans.add(cell);
      return cell.value;
    };
    return question({
      provided: this.provided,
      get: <V>(kind: CellKind<V> | InputKind<V>, key: string): V =>
        get(kind as CellKind<unknown> | InputKind<unknown>, key) as V,
      hold: (kind, key) => void get(kind as CellKind<unknown>, key),
    });
  }

  /** Number of cells, for tests that look for leaks. */
  get size(): number {
    let count = 0;
    for (const cells of this.cells.values()) count += cells.size;
    return count;
  }

  private store<T>(kind: InputKind<T>, key: string, value: T): Cell {
    if (kind.constant && this.find(kind, key) !== undefined) throw new Error(`${kind.name} is already in use`);
    const cell = this.cell(kind, key);
    if (this.formerInputs?.has(cell) === false) this.formerInputs.set(cell, cell.value);
    cell.value = value;
    cell.wanted = value !== kind.absent;
    if (!cell.wanted) this.orphans.add(cell);
    return cell;
  }

  private run(cell: Cell): void {
    const { kind } = cell;
    if (!('compute' in kind)) return;
    const former = cell.reads ?? nothing;
    const reads = new Reads();
    const link = <T>(target: CellKind<T> | InputKind<T>, key: string, rerun: boolean): unknown => {
      if (target.level >= kind.level + (rerun ? 0 : 1)) throw new Error(`${kind.name} may not read ${target.name}`);
      const read = this.settled(target, key);
      if (target.level === 0 && target.constant) return read.value;
      if (target.level === 0 && read.value === target.absent && !target.isSignal)
        this.options.onMiss?.(target.name, key);
      reads.add(read, rerun);
      addReader(read, cell);
      return read.value;
    };
    const reader: Reader = {
      provided: this.provided,
      get: <T>(target: CellKind<T> | InputKind<T>, key: string): T => link(target, key, true) as T,
      hold: (target, key) => void link(target, key, false),
    };
    let value: unknown;
    let isSame: boolean;
    try {
      this.options.trace?.(`${kind.name} ${cell.key}`);
      value = kind.compute(cell.key, reader, cell.value);
      isSame = cell.value !== undefined && kind.same(cell.value, value);
    } catch (error) {
      // The cell is a reader of all these cells by now. Its next run, or sweep(), removes the links that are not needed.
      cell.reads = [...new Set([...former, ...reads.all()])];
      this.markDirty(cell);
      if (!alive(cell)) this.orphans.add(cell);
      throw error instanceof StepError ? error : new StepError(`${kind.name} ${cell.key}`, error);
    }
    cell.reads = reads.all();
    cell.holds = reads.held();
    for (const read of former) if (!reads.has(read)) this.leave(read, cell);
    if (isSame) return;
    this.recordChange(cell);
    cell.value = value;
    this.markReadersDirty(cell);
  }

  /** Returns the up-to-date cell. Creates or runs it if necessary. */
  private settled<T>(kind: CellKind<T> | InputKind<T>, key: string): Cell {
    const known = this.find(kind, key);
    const cell = known ?? this.create(kind, key);
    const waiting = this.dirty[kind.level]?.delete(cell) === true;
    if (known === undefined || waiting) this.run(cell);
    return cell;
  }

  private find(kind: { readonly name: string }, key: string): Cell | undefined {
    return this.cells.get(kind.name)?.get(key);
  }

  private cell<T>(kind: CellKind<T> | InputKind<T>, key: string): Cell {
    return this.find(kind, key) ?? this.create(kind, key);
  }

  /** The caller must add a reader or make the cell an output. */
  private create<T>(kind: CellKind<T> | InputKind<T>, key: string): Cell {
    const cell: Cell =
      kind.level === 0
        ? { kind, key, value: this.options.base?.settledInput(kind, key) ?? kind.absent, readers: null, wanted: false }
        : { kind, key, value: undefined, readers: null, wanted: false, reads: nothing, holds: null };
    const cells = this.cells.get(kind.name);
    if (cells === undefined) this.cells.set(kind.name, new Map([[key, cell]]));
    else cells.set(key, cell);
    return cell;
  }

  private markDirty(cell: Cell): void {
    (this.dirty[cell.kind.level] ??= new Set()).add(cell);
  }

  private markReadersDirty(cell: Cell): void {
    for (const reader of readersOf(cell)) if (!isHeld(reader, cell)) this.markDirty(reader);
  }

  private recordChange(cell: Cell): void {
    if (!this.changed.has(cell)) this.changed.set(cell, cell.value);
  }

  private leave(cell: Cell, reader: Cell): void {
    removeReader(cell, reader);
    if (!alive(cell)) this.orphans.add(cell);
  }

  /** Removes unused cells. Runs last, because a cell may lose one reader and gain another in the same update. */
  private sweep(): void {
    while (this.orphans.size > 0) {
      const orphans = this.orphans;
      this.orphans = new Set();
      for (const cell of orphans) {
        if (alive(cell)) continue;
        if ('compute' in cell.kind) this.recordChange(cell);
        cell.value = undefined;
        this.cells.get(cell.kind.name)?.delete(cell.key);
        this.dirty[cell.kind.level]?.delete(cell);
        for (const read of cell.reads ?? nothing) this.leave(read, cell);
      }
    }
  }
}

function alive(cell: Cell): boolean {
  return cell.wanted || cell.readers !== null;
}

/** Above this length, searching an array is slower than a set. */
const few = 8;

/** Cells that the running cell has read. */
class Reads {
  private readonly list: Cell[] = [];
  private index: Set<Cell> | null = null;
  private readonly weak: Cell[] = [];

  add(cell: Cell, rerun: boolean): void {
    const known = this.has(cell);
    const held = known && rerun ? this.weak.indexOf(cell) : -1;
    if (held !== -1) this.weak.splice(held, 1);
    if (known) return;
    this.list.push(cell);
    this.index?.add(cell);
    if (this.index === null && this.list.length > few) this.index = new Set(this.list);
    if (!rerun) this.weak.push(cell);
  }

  has(cell: Cell): boolean {
    return this.index === null ? this.list.includes(cell) : this.index.has(cell);
  }

  /** A copy without spare capacity. */
  all(): readonly Cell[] {
    return this.list.length === 0 ? nothing : this.list.slice();
  }

  held(): Cell | ReadonlySet<Cell> | null {
    const [only = null] = this.weak;
    return this.weak.length < 2 ? only : new Set(this.weak);
  }
}

function isHeld({ holds }: Cell, cell: Cell): boolean {
  return holds instanceof Set ? holds.has(cell) : holds === cell;
}

function readersOf({ readers }: Cell): Iterable<Cell> {
  if (readers === null) return nothing;
  return readers instanceof Set || Array.isArray(readers) ? readers : [readers];
}

function addReader(cell: Cell, reader: Cell): void {
  const { readers } = cell;
  if (readers === null) {
    cell.readers = reader;
  } else if (readers instanceof Set) {
    readers.add(reader);
  } else if (!Array.isArray(readers)) {
    if (readers !== reader) cell.readers = [readers, reader];
  } else if (!readers.includes(reader)) {
    // Unlike spreading, toSpliced() reserves no spare capacity.
    if (readers.length < few) cell.readers = readers.toSpliced(readers.length, 0, reader);
    else cell.readers = new Set([...readers, reader]);
  }
}

function removeReader(cell: Cell, reader: Cell): void {
  const { readers } = cell;
  if (readers === reader) {
    cell.readers = null;
  } else if (readers instanceof Set) {
    readers.delete(reader);
    // Drop the set when its last member is removed.
    if (readers.size === 0) cell.readers = null;
  } else if (Array.isArray(readers)) {
    const left = readers.filter((each) => each !== reader);
    cell.readers = left.length === 1 ? (left[0] ?? null) : left;
  }
}
