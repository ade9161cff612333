// Follows the paths of an HTTPRoute through its filters, to warn about limits of its Pipelines that match none of them,
// and about groups that its Pipelines use and the paths lack.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { RouteFilter } from '#operator/dialects/gateway-api/resources/route-filters.ts';
import type { HttpMatch, HttpRule } from '#operator/dialects/gateway-api/resources/routes.ts';
import { pipelineKind } from '#operator/resources/pipeline/pipeline.ts';
import { idleLimits, pipelineKeepsPath, type Use } from '#operator/compile/routes/backend-warnings.ts';
import type { Passed } from '#operator/compile/routes/rewritten-paths.ts';
import { missingGroups, type RoutePattern } from '#operator/compile/routes/group-warnings.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import type { BackendReference } from './backends.ts';

const anything: Passed = { path: '', pathPrefix: '', pathRegexp: '', rewriteTarget: '', methods: [] };

export function limitWarnings(read: Reader, rules: readonly HttpRule[], object: Origin): Diagnostic[] {
  const uses = new Map<string, Use>();
  const found: Diagnostic[] = [];
  let patterns: readonly RoutePattern[] = [];
  // Both functions return the requests that continue.
  const visit = (paths: readonly Passed[], ref: BackendReference, at: string): readonly Passed[] => {
    const { group, kind, name } = ref;
    const namespace = ref.namespace ?? object.namespace;
    if (group !== pipelineKind.group || kind !== pipelineKind.kind || namespace !== object.namespace) return [anything];
    uses.getOrInsertComputed(name, (): Use => ({ at: `${at}.name`, paths: [] })).paths.push(...paths);
    found.push(...missingGroups(read, { kind, name }, patterns, { object, path: `${at}.name` }));
    return pipelineKeepsPath(read, namespace, name) ? paths : [anything];
  };
  const through = (start: readonly Passed[], filters: readonly RouteFilter[], at: string): readonly Passed[] =>
    filters.reduce((paths, filter, index) => {
      if (filter.extensionRef === undefined) return paths.map((path) => rewritten(path, filter));
      return visit(paths, filter.extensionRef, `${at}.filters[${index}].extensionRef`);
    }, start);
  for (const [index, { matches, filters, backendRefs }] of rules.entries()) {
    const matched = matches.map(passedBy);
    patterns = matched.map(({ pathRegexp }) => ({ regexp: pathRegexp }));
    const common = through(matched, filters, `spec.rules[${index}]`);
    for (const [place, ref] of backendRefs.entries()) {
      const at = `spec.rules[${index}].backendRefs[${place}]`;
      visit(through(common, ref.filters, at), ref, at);
    }
  }
  return [...found, ...idleLimits(read, uses, { object, isRadix: false, rewrite: 'URLRewrite' })];
}

function passedBy({ path: { type, value }, method }: HttpMatch): Passed {
  const base = { ...anything, methods: method === undefined ? [] : [method] };
  if (type === 'RegularExpression') return { ...base, pathRegexp: value };
  return type === 'Exact' && !value.includes('%') ? { ...base, path: value } : { ...base, pathPrefix: startOf(value) };
}

function rewritten(passed: Passed, { urlRewrite }: RouteFilter): Passed {
  const { replaceFullPath: full, replacePrefixMatch: prefix } = urlRewrite?.path ?? {};
  const base = { ...anything, methods: passed.methods };
  if (full !== undefined) return /^\/[^%?#]*$/.test(full) ? { ...base, path: full, rewriteTarget: full } : base;
  if (prefix === undefined) return passed;
  const isKnown = passed.pathPrefix !== '' && passed.rewriteTarget === '';
  return isKnown ? { ...passed, rewriteTarget: startOf(prefix) } : base;
}

/** The common start of all paths below a prefix, however they are escaped. */
function startOf(prefix: string): string {
  return prefix.replace(/[%?#].*|\/$/s, '') || '/';
}
