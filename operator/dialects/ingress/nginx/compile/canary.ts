// A canary Ingress has no units of its own. Its findings say which of its paths get no requests, and why.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { IngressRule } from '#operator/dialects/ingress/resources/ingress.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import type { Parsed } from '#operator/compile/engine/inputs.ts';
import { backendTarget } from '#operator/dialects/ingress/compile/backends.ts';
import { anyHost, placeKey } from '#operator/dialects/ingress/compile/claims.ts';
import { hostTableCell } from '#operator/dialects/ingress/compile/hosts.ts';

export function canaryFindings(
  read: Reader,
  { source: { origin } }: Parsed<'Ingress'>,
  rules: readonly IngressRule[],
): Diagnostic[] {
  if (rules.length === 0) {
    const message = 'the canary has no rules and gets no requests; give it a host and path of the stable Ingress';
    return [diagnostic('CanaryNotServed', origin, 'spec.rules', message)];
  }
  return rules.flatMap(({ host, index, paths }) => {
    const { members } = read.get(hostTableCell, host || anyHost);
    const stable = members.filter(({ id }) => id.startsWith(`${origin.namespace}/`));
    return paths.flatMap((path) => {
      const at = `spec.rules[${index}].http.paths[${path.index}]`;
      const [canary] = stable.flatMap(({ nginx }) => nginx?.canaries[placeKey(path)] ?? []);
      if (canary === `${origin.namespace}/${origin.name}`) {
        const target = backendTarget(read, origin, path.backend, `${at}.backend`);
        return 'refused' in target ? target.refused : [];
      }
      const place = `${path.type} ${path.path.slice(0, 80)} of ${host || 'any host'}`;
      const message =
        canary === undefined
          ? `no stable Ingress in this namespace has ${place}, so the canary gets no requests there; use the same host, path and path type in both`
          : `the older canary ${canary} also has ${place}, so this one gets no requests there; delete one of them`;
      return [diagnostic('CanaryNotServed', origin, at, message)];
    });
  });
}
