// Closes the paths of an Ingress that another controller would protect. The protection may be configured on the Ingress
// itself, on another Ingress of its group, or on a Service.

import type { Reader } from '#operator/compile/engine/graph.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { IngressBackend, IngressSpec } from '../resources/ingress.ts';
import { classCover } from './attached.ts';
import { classOfIngress } from './class.ts';
import { foreignProtections, type RequestChain } from './hooks.ts';

export function withForeignProtections(
  read: Reader,
  route: Origin,
  spec: IngressSpec,
): { readonly spec: IngressSpec; readonly findings: readonly Diagnostic[] } {
  const findings = new Map<string, Diagnostic>();
  const closes = (passes: RequestChain['passes'], host?: string): boolean => {
    const [find] = read.provided(foreignProtections);
    const found =
      find?.(read, {
        route,
        passes,
        host,
        attached: () => [
          ...classCover(read, spec).map(({ key }) => key),
          ...(spec.filters ?? []).map((one) => keyOf({ ...route, ...one })),
        ],
        hasLogin: (spec.nginx?.route.authentication.length ?? 0) > 0,
        staysOpen: spec.canaryRules !== null,
        // Protections of other controllers had no effect under ingress-nginx either.
        skipsForeign: spec.nginx?.isNginxClass === true,
      }) ?? [];
    for (const one of found) findings.set(one.message, one);
    return found.some(({ severity }) => severity === 'error');
  };
  const checked = (backend: IngressBackend, isHostClosed: boolean): IngressBackend => {
    const isServiceClosed =
      backend.kind === 'service' && closes([[keyOf({ ...route, kind: 'Service', name: backend.name })]]);
    return isHostClosed || isServiceClosed ? { kind: 'unreadable' } : backend;
  };
  const closed = closes([[`IngressClass//${classOfIngress(read, spec)}`], [keyOf(route)]]) || spec.closed;
  const configured = spec.canaryRules ?? spec.rules;
  // An Ingress that only answers ACME challenges has nothing to close.
  const guarded = configured.filter(
    ({ paths }) => spec.defaultBackend !== null || paths.some((path) => !path.challenge),
  );
  const hosts = configured.length === 0 ? [''] : [...new Set(guarded.map(({ host }) => host))];
  const closedHosts = new Set(hosts.filter((host) => closes([], host)));
  const defaultBackend = spec.defaultBackend && checked(spec.defaultBackend, closedHosts.size > 0);
  const rules = configured.map((rule) => ({
    ...rule,
    paths: rule.paths.map((path) =>
      path.challenge ? path : { ...path, backend: checked(path.backend, closedHosts.has(rule.host)) },
    ),
  }));
  // Return the same spec if nothing was found, because later steps cache their results by its identity.
  return {
    spec: findings.size === 0 ? spec : { ...spec, closed, defaultBackend, rules },
    findings: [...findings.values()],
  };
}
