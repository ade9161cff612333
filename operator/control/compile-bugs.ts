// Logs and counts the exceptions that compile catches (operator/compile/bugs.ts), and contains those of the extensions
// that take its results.

import { reportBug, contain } from '#proxy/common/process/contain.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import type { Compiler } from '#operator/compile/compile.ts';
import { isInternalError } from '#operator/compile/bugs.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';
import type { CompileDelta } from '#operator/compile/result.ts';

/** The options for a running gateway, whose compile must survive an exception. */
export function containingBugs(options: CompilerOptions): CompilerOptions {
  return { ...options, onBug: (error, object) => reportBug({ work: 'object', object }, error) };
}

/** If a bug throws in `take`, repeats the delta in halves, so that the extension only misses one unit or one object. */
export function deliver(delta: CompileDelta, take: (delta: CompileDelta) => void): void {
  const inHalves = (): void => {
    const { upserts } = delta;
    const facts = [...(delta.facts ?? [])];
    if (upserts.length + facts.length <= 1) return;
    const middle = (upserts.length + facts.length) >> 1;
    const factsMiddle = Math.max(0, middle - upserts.length);
    const first = { upserts: upserts.slice(0, middle), facts: new Map(facts.slice(0, factsMiddle)) };
    deliver({ ...first, removes: [], diagnostics: new Map() }, take);
    deliver({ ...delta, upserts: upserts.slice(middle), facts: new Map(facts.slice(factsMiddle)) }, take);
  };
  contain({ work: 'feature' }, () => take(delta), inHalves);
}

export function registerBugMetrics(metrics: Metrics, compiler: Compiler): void {
  metrics.gauge(
    {
      name: 'easegress_operator_internal_error_objects',
      help: 'Objects that the operator cannot compile because of an internal error. Its log names them.',
    },
    () => {
      const all = [...compiler.diagnostics().values()];
      return [[{}, all.filter((found) => found.some(isInternalError)).length]];
    },
  );
}
