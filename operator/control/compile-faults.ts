// Logs and counts the exceptions that compile catches (operator/compile/faults.ts).

import { reportBug } from '#proxy/common/process/contain.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import type { Compiler } from '#operator/compile/compile.ts';
import { isFault } from '#operator/compile/faults.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';

/** The options for a running gateway, whose compile must survive an exception. */
export function containingFaults(options: CompilerOptions): CompilerOptions {
  return { ...options, onFault: (error, object) => reportBug({ work: 'object', object }, error) };
}

export function registerFaultMetrics(metrics: Metrics, compiler: Compiler): void {
  metrics.gauge(
    {
      name: 'easegress_operator_internal_error_objects',
      help: 'Objects that the operator cannot compile because of an internal error. Its log names them.',
    },
    () => {
      const all = [...compiler.diagnostics().values()];
      return [[{}, all.filter((found) => found.some(isFault)).length]];
    },
  );
}
