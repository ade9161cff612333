// A canary Ingress has no units of its own. Its findings say which of its paths get no requests, and why.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { IngressRule } from '#operator/dialects/ingress/resources/ingress.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { find, type Parsed } from '#operator/compile/engine/inputs.ts';
import { backendTarget, isOwnBackend } from '#operator/dialects/ingress/compile/backends.ts';
import { anyHost, hostsOfIngress, placeKey } from '#operator/dialects/ingress/compile/claims.ts';
import { withForeignProtections } from '#operator/dialects/ingress/compile/foreign.ts';
import { hostTableCell } from '#operator/dialects/ingress/compile/hosts.ts';
import { attachedTitles } from '#operator/dialects/ingress/compile/attached.ts';

export function canaryFindings(read: Reader, parsed: Parsed<'Ingress'>, rules: readonly IngressRule[]): Diagnostic[] {
  const { origin } = parsed.source;
  if (rules.length === 0) {
    const message = 'the canary has no rules and gets no requests; give it a host and path of the stable Ingress';
    return [diagnostic('CanaryNotServed', origin, 'spec.rules', message)];
  }
  return rules.flatMap(({ host, index, paths }) => {
    const { members } = read.get(hostTableCell, host || anyHost);
    const stable = members.filter(({ id }) => id.startsWith(`${origin.namespace}/`));
    return paths.flatMap((path) => {
      const at = `spec.rules[${index}].http.paths[${path.index}]`;
      const key = placeKey(path);
      const member = stable.find(({ nginx }) => nginx?.canaries[key] !== undefined);
      const canary = member?.nginx?.canaries[key];
      if (canary === `${origin.namespace}/${origin.name}`) {
        const served = find(read, 'Ingress', origin.namespace, member?.id.split('/')[1] ?? '');
        const obstacle = served && canaryObstacle(read, parsed, { stable: served, host: host || anyHost, key });
        if (obstacle !== null) return [diagnostic('CanaryNotServed', origin, at, obstacle)];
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

/** Why the canary gets no requests of one path, or null. Its requests only pass the filters of the stable Ingress. */
export function canaryObstacle(
  read: Reader,
  { object: canary, source }: Parsed<'Ingress'>,
  {
    stable: { object: stable },
    host,
    key,
  }: { readonly stable: Parsed<'Ingress'>; readonly host: string; readonly key: string },
): string | null {
  if (canary === null || stable === null) return null;
  const backend =
    hostsOfIngress(stable.spec)
      .get(host)
      ?.paths.find((one) => one.key === key)?.path.backend ?? null;
  if (isOwnBackend(backend))
    return `the backend of Ingress ${stable.name} is a ${backend.kind}, so the canary gets no requests; split them in that object`;
  if (withForeignProtections(read, source.origin, canary.spec).findings.some(({ severity }) => severity === 'error'))
    return 'requests would skip a protection, so the canary gets none; correct its error `ForeignProtection`';
  const passed = attachedTitles(read, stable.spec);
  const skipped = attachedTitles(read, canary.spec).find((title) => !passed.includes(title));
  if (skipped === undefined) return null;
  return `requests would skip ${skipped}, so the canary gets none; give Ingress ${stable.name} the same class and filters`;
}
