// Closes the paths of an Ingress that another controller would protect, through the Ingress itself or through a Service.

import type { Reader } from '#operator/compile/engine/graph.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { IngressBackend, IngressSpec } from '../resources/ingress.ts';
import { classCover } from './attached.ts';
import { classOfIngress } from './class.ts';
import { foreignProtections } from './hooks.ts';

export function withForeignProtections(
  read: Reader,
  route: Origin,
  spec: IngressSpec,
): { readonly spec: IngressSpec; readonly findings: readonly Diagnostic[] } {
  const findings = new Map<string, Diagnostic>();
  const closes = (kind: string, name: string): boolean => {
    const [find] = read.provided(foreignProtections);
    const found =
      find?.(read, () => ({
        route,
        passes: [
          ...(kind === 'Ingress' ? [[`IngressClass//${classOfIngress(read, spec)}`] as const] : []),
          [keyOf({ ...route, kind, name })],
        ],
        attached: [
          ...classCover(read, spec).map(({ key }) => key),
          ...(spec.filters ?? []).map((one) => keyOf({ ...route, ...one })),
        ],
        hasLogin: (spec.nginx?.route.authentication.length ?? 0) > 0,
        staysOpen: spec.canaryRules !== null,
        // Protections of other controllers had no effect under ingress-nginx either.
        skipsForeign: spec.nginx?.isNginxClass === true,
      })) ?? [];
    for (const one of found) findings.set(one.message, one);
    return found.some(({ severity }) => severity === 'error');
  };
  const checked = (backend: IngressBackend): IngressBackend =>
    backend.kind === 'service' && closes('Service', backend.name) ? { kind: 'unreadable' } : backend;
  const closed = closes(route.kind, route.name) || spec.closed;
  const defaultBackend = spec.defaultBackend && checked(spec.defaultBackend);
  const rules = (spec.canaryRules ?? spec.rules).map((rule) => ({
    ...rule,
    paths: rule.paths.map((path) => (path.challenge ? path : { ...path, backend: checked(path.backend) })),
  }));
  // Return the same spec if nothing was found, because later steps cache their results by its identity.
  return {
    spec: findings.size === 0 ? spec : { ...spec, closed, defaultBackend, rules },
    findings: [...findings.values()],
  };
}
