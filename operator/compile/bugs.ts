// Isolates the exceptions of compile, which are bugs of the gateway, so that one object cannot stop the changes of all
// others.
//
// - A pipeline whose compile throws is refused like an invalid one, so its routes respond with 503 (pipelines.ts).
// - Any other exception holds back the change that causes it. Compile undoes the change, as if admission had refused it.
//   The units therefore always come from a complete compile of real objects, and no unit lacks a part.
// - An object without a previous version, as at startup, is replaced by its kind's `closed` form. Without that form, its
//   requests could reach a less restrictive route. The form is an ordinary invalid object, so it closes no host that the
//   namespace may not hold.
// - If the closed form throws too, the object is left out. Only for a kind that protects other objects does the initial
//   compile then throw, and the proxies keep the configuration that they have.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { compareText } from '#proxy/common/primitives/text/wording.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import type { Hook } from './engine/graph.ts';
import type { CompileDelta } from './result.ts';

/** A change since the last update, as in the store's ObjectChange. */
export type CompileChange =
  | { readonly type: 'upsert'; readonly object: RawObject }
  | { readonly type: 'delete'; readonly key: string };

export function changedKey(change: CompileChange): string {
  return change.type === 'delete' ? change.key : keyOf(change.object);
}

/** Receives an exception that compile has caught, and the key of the object that gets the finding. */
export type BugHandler = (error: unknown, key: string) => void;

export const bugHandlers: Hook<BugHandler> = { name: 'bug-handlers' };

/** The finding does not quote the exception, whose message may contain a secret. */
export function internalErrorFinding(object: Origin, path: string, effect: string): Diagnostic {
  const message = `the operator hit an internal error, so ${effect}; report this bug with the stack from the operator's log`;
  return diagnostic('InternalError', object, path, message);
}

export function isInternalError({ code }: Diagnostic): boolean {
  return code === 'InternalError';
}

/** Whether the findings say that the object's last change is not in effect. */
export function isHeldBack(diagnostics: readonly Diagnostic[]): boolean {
  return diagnostics.some((one) => isInternalError(one) && one.path === '');
}

type Findings = ReadonlyMap<string, readonly Diagnostic[]>;

interface Failure {
  readonly error: unknown;
}

interface CompileSteps {
  /** Sets the inputs of the graph. */
  take(change: CompileChange): void;
  /** The change that would restore the current state of the key. */
  current(key: string): CompileChange;
  /** Runs all outdated steps. */
  run(): void;
}

export class HeldChanges {
  private readonly steps: CompileSteps;
  private readonly kinds: Kinds;
  private readonly onBug: BugHandler;
  /** By object key. */
  private readonly held = new Map<string, CompileChange>();
  /** The keys of the held objects that are compiled in their closed form. */
  private readonly closed = new Set<string>();
  /** The keys that were held back after the previous update. */
  private reported: readonly string[] = [];
  /** For each key that prepare() has changed, the change that restores the state of the last update. */
  private readonly beforePrepare = new Map<string, CompileChange>();
  /** The changes whose inputs prepare() has set. Setting them again would repeat steps. */
  private prepared = new Set<CompileChange>();
  private isInitial = true;

  constructor(steps: CompileSteps, kinds: Kinds, onBug: BugHandler) {
    this.steps = steps;
    this.kinds = kinds;
    this.onBug = onBug;
  }

  /** Sets the inputs of a change ahead of apply(), which must get the change again and can still undo it. */
  prepare(change: CompileChange): void {
    const key = changedKey(change);
    if (!this.isInitial && !this.beforePrepare.has(key)) this.beforePrepare.set(key, this.steps.current(key));
    this.steps.take(change);
    if (!this.isInitial) this.prepared.add(change);
  }

  /**
   * Applies each change that compiles without an exception, and holds back the others. With `retry`, the changes that
   * were held back earlier get another attempt.
   */
  apply(changes: readonly CompileChange[], retry: boolean): void {
    if (this.held.size > 0) for (const change of changes) this.held.delete(changedKey(change));
    const earlier = retry ? [...this.held.values()] : [];
    const failure = this.attempt(changes);
    if (failure !== null) {
      const ordered = changes.toSorted((a, b) => this.rankOf(a) - this.rankOf(b) || compareText(ageOf(a), ageOf(b)));
      // A later change of the same batch may remove the cause.
      earlier.push(...this.bisect(ordered, failure).filter((change) => change !== ordered.at(-1)));
    }
    this.isInitial = false;
    for (const change of earlier) if (this.attempt([change]) === null) this.held.delete(changedKey(change));
    for (const key of this.closed) if (!this.held.has(key)) this.closed.delete(key);
  }

  /** Applies as many as possible of changes that throw together, and returns the changes that it holds back. */
  private bisect(changes: readonly CompileChange[], failure: Failure): CompileChange[] {
    const [only] = changes;
    if (only === undefined) throw failure.error;
    if (changes.length === 1) {
      this.holdBack(only, failure);
      return [only];
    }
    const middle = changes.length >> 1;
    return [changes.slice(0, middle), changes.slice(middle)].flatMap((half) => {
      const ofHalf = this.attempt(half);
      return ofHalf === null ? [] : this.bisect(half, ofHalf);
    });
  }

  private holdBack(change: CompileChange, { error }: Failure): void {
    const key = changedKey(change);
    this.held.set(key, change);
    this.onBug(error, key);
    if (change.type === 'delete' || (this.steps.current(key).type === 'upsert' && !this.closed.has(key))) return;
    const { hitBug: _hitBug, refusedEdit: _refusedEdit, ...object } = change.object;
    const kind = this.kinds.get(object.kind);
    for (const form of kind?.closed?.(object) ?? []) {
      if (this.attempt([{ type: 'upsert', object: { ...object, annotations: {}, ...form } }]) !== null) continue;
      this.closed.add(key);
      return;
    }
    if (this.isInitial && kind?.protectsOthers) throw error;
  }

  /**
   * Of several objects that only throw together, the one that is applied last is held back. Protections therefore come first,
   * and routes last.
   */
  private rankOf(change: CompileChange): number {
    const kind = change.type === 'upsert' ? this.kinds.get(change.object.kind) : undefined;
    if (kind?.protectsOthers) return 0;
    return kind?.closed === undefined ? 1 : 2;
  }

  /** Adds the findings about held changes to the result of an update. `compiled`: all findings of the steps. */
  report(delta: CompileDelta, compiled: Findings): CompileDelta {
    if (this.held.size + this.reported.length === 0) return delta;
    const keys = [...this.held.keys()];
    const diagnostics = new Map(delta.diagnostics);
    const affected = sameValue(keys, this.reported)
      ? keys.filter((key) => diagnostics.has(key))
      : [...this.reported, ...keys];
    for (const key of affected) diagnostics.set(key, this.findingsOf(key, compiled));
    this.reported = keys;
    return { ...delta, diagnostics };
  }

  /** All findings: those of the steps, and those about held changes. */
  findings(compiled: Findings): Findings {
    if (this.held.size === 0) return compiled;
    return new Map([
      ...compiled,
      ...Array.from(this.held.keys(), (key) => [key, this.findingsOf(key, compiled)] as const),
    ]);
  }

  private findingsOf(key: string, compiled: Findings): readonly Diagnostic[] {
    const found = compiled.get(key) ?? [];
    if (!this.held.has(key)) return found;
    const [kind = '', namespace = '', name = ''] = key.split('/');
    // The findings of the closed form are about a spec that the user has not written.
    if (this.closed.has(key))
      return [internalErrorFinding({ kind, namespace, name }, '', 'the requests that need this object are refused')];
    const effect =
      'the last change of this object is not in effect, and its previous version is served if there is one';
    return [internalErrorFinding({ kind, namespace, name }, '', effect), ...found];
  }

  /** Applies all of the changes and returns null, or applies none of them. */
  private attempt(changes: readonly CompileChange[]): Failure | null {
    const undo = changes.map(changedKey).map((key): CompileChange => {
      // prepare() may have read an object of the initial compile already, but there is no earlier version.
      if (this.isInitial) return { type: 'delete', key };
      return this.beforePrepare.get(key) ?? this.steps.current(key);
    });
    const { prepared } = this;
    this.beforePrepare.clear();
    this.prepared = new Set();
    try {
      for (const change of changes) if (!prepared.has(change)) this.steps.take(change);
      this.steps.run();
      return null;
    } catch (error) {
      for (const change of undo.toReversed()) this.steps.take(change);
      // These inputs have compiled before. If they throw now, no consistent state is left, and the caller must stop.
      this.steps.run();
      return { error };
    }
  }
}

function ageOf(change: CompileChange): string {
  return change.type === 'upsert' ? change.object.createdAt : '';
}
