// A canary Ingress has no units of its own. Its findings say which of its paths get no requests, and why.

import { diagnostic, type Diagnostic } from '#proxy/contract/diagnostics.ts';
import type { IngressRule } from '#operator/resources/ingress/ingress.ts';
import type { Reader } from '../graph.ts';
import type { Parsed } from '../inputs.ts';
import { backendTarget } from './backends.ts';
import { anyHost, placeKey } from './claims.ts';
import { hostTableCell } from './hosts.ts';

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
