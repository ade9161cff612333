// GlobalFilters that choose their routes by `targetRefs`. Dialects say which targets exist, and wrap the paths of their
// routes with covered(). The pipelines themselves are compiled in pipelines.ts.
//
//   Gateway or class ─▶ listener ─▶ the route's own ─▶ backend ─▶ listener ─▶ Gateway or class
//   └─────────────── `through` ───────────────────┘              └───────── `after` ─────────┘

import { diagnostic, type Diagnostic, type Statement } from '#proxy/common/contract/diagnostics.ts';
import type { Origin, PathContent } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type Output, sameOutput } from '../engine/emit.ts';
import { type CellKind, type InputKind, levels, type Reader } from '../engine/graph.ts';
import type { Group } from '../engine/group.ts';
import { objects, type Parsed } from '../engine/inputs.ts';
import { judgeTargets, mayTarget, type TargetVerdict } from '../targets.ts';
import { errorPageOwners } from './error-pages.ts';
import { globalFilterCell, type GlobalFilterState, globalFilterStateCell } from './pipelines.ts';
import { about } from '../tenancy/references.ts';
import { untargetedClasses } from './required-filters.ts';

/** The GlobalFilters of one target, sorted by name. Key: see targetKey(). */
export const targetClaims: InputKind<Group<Origin> | null> = { name: 'target-claims', level: 0, absent: null };

/** The GlobalFilters around a route, outermost first. `key` is the object key, and `unmet` says why a required one is missing. */
export type Cover = readonly (GlobalFilterState & { readonly key: string; readonly unmet?: Statement })[];

/** `targets`: keys from the outside in. A GlobalFilter that has several of them runs once. */
export function coverOf(read: Reader, ...targets: readonly string[]): Cover {
  const all = targets.flatMap((target) => read.get(coverCell, target));
  return all.filter(({ key }, index) => all.findIndex((other) => other.key === key) === index);
}

/** If one of the GlobalFilters is invalid or missing, the path answers 503. */
export function covered(path: PathContent, cover: Cover): PathContent {
  if (cover.length === 0 || path.pipeline === null) return path;
  if (cover.some(({ state }) => state !== 'sound')) return { ...path, pipeline: null };
  const through: string[] = [];
  const after: NonNullable<PathContent['after']> = [];
  for (const { before, after: pipeline, fallthrough } of cover) {
    if (before !== null) through.push(before);
    if (pipeline !== null) after.unshift({ pipeline, depth: through.length, always: fallthrough.pipeline });
  }
  through.push(...(path.through ?? []));
  return { ...path, ...(through.length > 0 && { through }), ...(after.length > 0 && { after }) };
}

/** The findings do not quote a GlobalFilter's errors, because the route may belong to another tenant. */
export function coverFindings(cover: Cover, route: Origin): Diagnostic[] {
  return cover.flatMap(({ key, state, unmet }) => {
    if (unmet !== undefined) return diagnostic('RequiredFilterMissing', route, '', unmet);
    const message = `${key.replace('/', ' ')} covers this route and has errors, so its requests get 503; correct that object`;
    return state === 'sound' ? [] : [diagnostic('GlobalFilterNotFound', route, '', about(key, message))];
  });
}

/** The value omits the content of the pipelines, so editing them recompiles no route. Key: see targetKey(). */
const coverCell: CellKind<Cover> = {
  name: 'cover',
  level: levels.hosts,
  same: sameValue,
  compute: (target, read) =>
    Array.from(read.get(targetClaims, target)?.entries() ?? [], ([, origin]) => origin)
      .filter(({ namespace }) => mayTarget(read, target, namespace))
      .map(({ namespace, name }) => `GlobalFilter/${namespace}/${name}`)
      .map((key) => ({ ...read.get(globalFilterStateCell, key), key })),
};

/** The output of a GlobalFilter. With targets, its facts are a list of ancestors. Key: the object key. */
export const targetingCell: CellKind<Output> = {
  name: 'global-filter-targets',
  level: levels.routes,
  same: sameOutput,
  compute(key, read) {
    const { pipelines: units, findings, sound } = read.get(globalFilterCell, key);
    const parsed = read.get(objects, key) as Parsed<'GlobalFilter'> | null;
    const targets = parsed?.object?.spec.targets ?? [];
    if (parsed === null || targets.length === 0) return { units, diagnostics: findings };
    const judged = judgeTargets(read, parsed.source.origin, targets, () => (sound ? accepted : invalid));
    const owners = errorPageOwners(read, parsed.source, targets, units);
    const diagnostics = [...findings, ...judged.diagnostics, ...untargetedClasses(read, parsed.source.origin, targets)];
    return { units: [...units, ...owners], diagnostics, facts: judged.ancestors };
  },
};

const accepted: TargetVerdict = { reason: 'Accepted', message: '' };
const invalid: TargetVerdict = {
  reason: 'Invalid',
  message: 'The GlobalFilter has errors, so the routes of this target answer 503.',
};
