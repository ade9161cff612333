// GlobalFilters that choose their routes by `targetRefs`. Dialects say which targets exist, and wrap the paths of their
// routes with covered(). The pipelines themselves are compiled in pipelines.ts.
//
//   Gateway or class ─▶ listener ─▶ the route's own ─▶ backend ─▶ listener ─▶ Gateway or class
//   └─────────────── `through` ───────────────────┘              └───────── `after` ─────────┘

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin, PathContent } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type FilterTarget, targetGroups } from '#operator/resources/pipeline/global-filter.ts';
import { type Output, sameOutput } from '../engine/emit.ts';
import { type CellKind, type Hook, type InputKind, levels, type Reader } from '../engine/graph.ts';
import type { Group } from '../engine/group.ts';
import { objects, type Parsed } from '../engine/inputs.ts';
import { fleetInput } from '../listeners/fleet.ts';
import { operatorNamespace, tenancyInput } from '../tenancy/options.ts';
import { globalFilterCell, type GlobalFilterState, globalFilterStateCell } from './pipelines.ts';

/** `missing` says why the target was not found. */
export interface TargetState {
  readonly controllerName: string;
  readonly missing?: string;
}

/** `find` returns null for a target of another controller. `namespace` is that of the GlobalFilter. */
export const filterTargets: Hook<{
  readonly kind: FilterTarget['kind'];
  find(read: Reader, target: FilterTarget, namespace: string): TargetState | null;
}> = { name: 'filter-targets' };

/** The GlobalFilters of one target, sorted by name. Key: see targetKey(). */
export const targetClaims: InputKind<Group<Origin> | null> = { name: 'target-claims', level: 0, absent: null };

export function targetKey({ kind, name, sectionName = '' }: Omit<FilterTarget, 'index'>, namespace: string): string {
  return kind === 'IngressClass' ? `${kind}//${name}` : `${kind}/${namespace}/${name}/${sectionName}`;
}

/** The GlobalFilters around a route, outermost first. `key` is the object key. */
export type Cover = readonly (GlobalFilterState & { readonly key: string })[];

/** `targets`: keys from the outside in. A GlobalFilter that has several of them runs once. */
export function coverOf(read: Reader, ...targets: readonly string[]): Cover {
  const all = targets.flatMap((target) => read.get(coverCell, target));
  return all.filter(({ key }, index) => all.findIndex((other) => other.key === key) === index);
}

/** If one of the GlobalFilters is invalid, the path answers 503. */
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
  return cover.flatMap(({ key, state }) => {
    const message = `${key.replace('/', ' ')} covers this route and has errors, so its requests get 503; correct that object`;
    return state === 'sound' ? [] : [diagnostic('GlobalFilterNotFound', route, '', message)];
  });
}

/** The value omits the content of the pipelines, so editing them recompiles no route. Key: see targetKey(). */
const coverCell: CellKind<Cover> = {
  name: 'cover',
  level: levels.hosts,
  same: sameValue,
  compute: (target, read) =>
    Array.from(read.get(targetClaims, target)?.entries() ?? [], ([, origin]) => origin)
      .filter(({ namespace }) => !target.startsWith('IngressClass/') || classOwner(read, namespace) === namespace)
      .map(({ namespace, name }) => `GlobalFilter/${namespace}/${name}`)
      .map((key) => ({ ...read.get(globalFilterStateCell, key), key })),
};

/** The namespace that may target an IngressClass. In a folder without tenants, every namespace may. */
function classOwner(read: Reader, asking: string): string {
  const hasTenants = read.get(fleetInput, '') !== null || read.get(tenancyInput, '') === 'strict';
  return read.get(operatorNamespace, '') || (hasTenants ? 'easegress-system' : asking);
}

/** The verdict on one target, for `status.ancestors`. */
export interface Ancestor {
  readonly ancestorRef: Readonly<Record<string, string>>;
  readonly controllerName: string;
  readonly reason: 'Accepted' | 'Invalid' | 'TargetNotFound';
  readonly message: string;
}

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
    const { origin } = parsed.source;
    const { namespace } = origin;
    const diagnostics = [...findings];
    const facts = targets.flatMap((target): Ancestor[] => {
      const { index, ...ref } = target;
      const found =
        read
          .provided(filterTargets)
          .find(({ kind }) => kind === ref.kind)
          ?.find(read, target, namespace) ?? null;
      if (found === null) return [];
      const { controllerName, missing } = found;
      const ancestorRef = { group: targetGroups[ref.kind], ...ref, ...(ref.kind === 'Gateway' && { namespace }) };
      const verdict = (reason: Ancestor['reason'], message: string) => [
        { ancestorRef, controllerName, reason, message },
      ];
      if (missing !== undefined) {
        diagnostics.push(diagnostic('TargetNotFound', origin, `spec.targetRefs[${index}].name`, missing));
        return verdict('TargetNotFound', missing);
      }
      const owner = ref.kind === 'IngressClass' ? classOwner(read, namespace) : namespace;
      if (owner === namespace) return sound ? verdict('Accepted', '') : verdict('Invalid', closesRoutes);
      const message = `only the operator's namespace may target IngressClass ${ref.name}, so no Ingress is covered; move this object to ${owner}`;
      diagnostics.push(diagnostic('TargetNotAllowed', origin, `spec.targetRefs[${index}].kind`, message));
      return verdict('Invalid', message);
    });
    return { units, diagnostics, facts };
  },
};

const closesRoutes = 'The GlobalFilter has errors, so the routes of this target answer 503.';
