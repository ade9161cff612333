// Warns if an Ingress rewrites paths for a backend that is a Pipeline, and a rate limit in that Pipeline matches none of the
// rewritten paths.
// Attached filters need no check, because they run before the rewrite.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { idleLimits, type Use } from '#operator/compile/routes/backend-warnings.ts';
import { plainMatch } from '../nginx/compile/paths.ts';
import type { IngressSpec } from '../resources/ingress.ts';

export function limitWarnings(read: Reader, { rules, settings, nginx }: IngressSpec, object: Origin): Diagnostic[] {
  const rewriteTarget = settings.rewriteTarget || (nginx?.route.rewriteTarget.replace(/\?.*/s, '') ?? '');
  // A snippet may change the path in any way.
  if (rewriteTarget === '' || (nginx?.route.snippets ?? null) !== null) return [];
  const uses = new Map<string, Use>();
  for (const rule of rules) {
    for (const path of rule.paths) {
      if (path.backend.kind !== 'Pipeline') continue;
      const at = `spec.rules[${rule.index}].http.paths[${path.index}].backend`;
      const match = settings.rewriteTarget === '' ? { pathRegexp: `^${path.path}` } : plainMatch(path);
      const passed = { path: '', pathPrefix: '', pathRegexp: '', methods: [], ...match, rewriteTarget };
      uses.getOrInsertComputed(path.backend.name, (): Use => ({ at, paths: [] })).paths.push(passed);
    }
  }
  return idleLimits(read, uses, { object, isRadix: false, rewrite: 'rewrite-target' });
}
