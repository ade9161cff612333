import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { Compiler } from '#operator/compile/compile.ts';
import { parseKey } from '#operator/resources/object.ts';

export function registerMissingFilters(metrics: Metrics, compiler: Compiler): void {
  metrics.gauge(
    {
      name: 'easegress_operator_required_filter_missing_routes',
      help: 'Ingresses and routes that answer 503 because a required GlobalFilter does not cover them, by that GlobalFilter.',
    },
    () => {
      const missing = [...compiler.diagnostics().values()].flatMap((found) => [
        ...new Set(found.filter(({ code }) => code === 'RequiredFilterMissing').map(({ facts }) => facts?.related)),
      ]);
      return Array.from(Map.groupBy(missing, String), ([key, routes]): Sample => {
        const { namespace, name } = parseKey(key);
        return [{ object_namespace: namespace, name }, routes.length];
      });
    },
  );
}
