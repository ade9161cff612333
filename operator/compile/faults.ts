// Isolates the exceptions of compile, which are bugs of the gateway, so that one object cannot stop the changes of all
// others.
//
// - A pipeline whose compile throws is refused like an invalid one, so its routes respond with 503 (pipelines.ts).
// - Any other exception holds back the change that causes it. Compile undoes the change, as if admission had refused it.
//   The units therefore always come from a complete compile of real objects, and no unit lacks a part.
//
// The initial compile has no state to return to, and without the object its requests could reach a less restrictive
// route. So the initial compile throws, and the proxies keep the configuration that they have.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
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
export type FaultHandler = (error: unknown, key: string) => void;

export const faultHandlers: Hook<FaultHandler> = { name: 'fault-handlers' };

/** The finding does not quote the exception, whose message may contain a secret. */
export function faultFinding(object: Origin, path: string, effect: string): Diagnostic {
  const message = `the operator hit an internal error, so ${effect}; report this bug with the stack from the operator's log`;
  return diagnostic('InternalError', object, path, message);
}

export function isFault({ code }: Diagnostic): boolean {
  return code === 'InternalError';
}

/** Whether the findings say that the object's last change is not in effect. */
export function isHeldBack(diagnostics: readonly Diagnostic[]): boolean {
  return diagnostics.some((one) => isFault(one) && one.path === '');
}

type Findings = ReadonlyMap<string, readonly Diagnostic[]>;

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
  private readonly onFault: FaultHandler;
  /** By object key. */
  private readonly held = new Map<string, CompileChange>();
  /** The keys that were held back after the previous update. */
  private reported: readonly string[] = [];

  constructor(steps: CompileSteps, onFault: FaultHandler) {
    this.steps = steps;
    this.onFault = onFault;
  }

  /**
   * Applies each change that compiles without an exception, and holds back the others. With `retry`, the changes that
   * were held back earlier get another attempt.
   */
  apply(changes: readonly CompileChange[], retry: boolean): void {
    if (this.held.size > 0) for (const change of changes) this.held.delete(changedKey(change));
    const earlier = retry ? [...this.held] : [];
    if (this.attempt(changes) !== null) {
      for (const change of changes) {
        const failure = this.attempt([change]);
        if (failure === null) continue;
        this.held.set(changedKey(change), change);
        this.onFault(failure.error, changedKey(change));
        // A later change of the same batch may remove the cause.
        if (change !== changes.at(-1)) earlier.push([changedKey(change), change]);
      }
    }
    for (const [key, change] of earlier) if (this.attempt([change]) === null) this.held.delete(key);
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
    const effect =
      'the last change of this object is not in effect, and its previous version is served if there is one';
    return [faultFinding({ kind, namespace, name }, '', effect), ...found];
  }

  /** Applies all of the changes and returns null, or applies none of them. */
  private attempt(changes: readonly CompileChange[]): { readonly error: unknown } | null {
    const undo: CompileChange[] = [];
    try {
      for (const change of changes) {
        undo.push(this.steps.current(changedKey(change)));
        this.steps.take(change);
      }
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
