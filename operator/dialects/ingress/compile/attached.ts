// The filters around the paths of an Ingress: the GlobalFilters of its class, and the objects that its annotation names.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin, PathContent } from '#proxy/common/contract/units/units.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { attachedNamed } from '#operator/compile/pipelines/attached.ts';
import { type Cover, coverFindings, coverOf } from '#operator/compile/pipelines/global-filters.ts';
import { missingGroups } from '#operator/compile/routes/group-warnings.ts';
import { orderWarnings } from '#operator/compile/routes/order-warnings.ts';
import { classOwner, targetKey } from '#operator/compile/targets.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import { filtersAnnotation } from '../resources/filters-annotation.ts';
import type { IngressSpec } from '../resources/ingress.ts';
import { classOfIngress } from './class.ts';
import { classRequirements, missingFilters } from '#operator/compile/pipelines/required-filters.ts';
import { namesRequiredBy } from '#operator/resources/required-filters.ts';

export interface Attachments {
  readonly cover: Cover;
  /** The units of the objects in the annotation. Null stands for one that is missing or invalid. */
  readonly own: readonly (string | null)[];
  readonly diagnostics: readonly Diagnostic[];
}

const path = formatPath(['metadata', 'annotations', filtersAnnotation]);

export function attachmentsOf(read: Reader, object: Origin, spec: IngressSpec): Attachments {
  const cover = classCover(read, spec);
  // ACME challenges bypass the GlobalFilters, so an Ingress without other paths is not closed by them.
  const isSolver =
    spec.defaultBackend === null &&
    spec.rules.length > 0 &&
    spec.rules.every(({ paths }) => paths.length > 0 && paths.every(({ challenge }) => challenge));
  const diagnostics = [
    ...(isSolver ? [] : coverFindings(cover, object)),
    ...groupWarnings(read, object, spec),
    ...(isSolver ? [] : misplaced(read, object, spec, cover)),
  ];
  const own = spec.filters?.map((reference) => {
    const found = attachedNamed(read, reference, { object, path });
    diagnostics.push(
      ...('fault' in found ? [diagnostic('AttachedFilterNotFound', object, path, found.fault)] : found.findings),
    );
    return 'fault' in found ? null : found.unit;
  });
  return { cover, own: own ?? [null], diagnostics };
}

/** A path only has groups if annotations of ingress-nginx make it a regular expression. */
function groupWarnings(read: Reader, object: Origin, { rules, filters }: IngressSpec): Diagnostic[] {
  const paths = rules.flatMap((rule) => rule.paths.filter(({ challenge }) => !challenge).map((one) => ({ rule, one })));
  const attached = (filters ?? []).flatMap(({ kind, name }) => {
    const patterns = paths.map(({ one }) => ({ regexp: one.path }));
    return kind === 'Pipeline' ? missingGroups(read, { kind, name }, patterns, { object, path }) : [];
  });
  const backends = paths.flatMap(({ rule, one: { backend, index, path: regexp } }) => {
    if (backend.kind !== 'Pipeline') return [];
    const place = { object, path: `spec.rules[${rule.index}].http.paths[${index}]` };
    return missingGroups(read, { kind: backend.kind, name: backend.name }, [{ regexp }], place);
  });
  return [...attached, ...backends];
}

const byAnnotation = {
  cors: { title: 'the CORS of the annotations', owner: 'annotations', preflights: 'answers' },
  password: { title: 'the annotation `auth-type`', owner: 'annotations', preflights: 'refuses' },
} as const;

/** Warnings about the order of the filters around the paths. */
function misplaced(read: Reader, object: Origin, { rules, filters, nginx }: IngressSpec, cover: Cover): Diagnostic[] {
  const keyOf = ({ kind, name }: { kind: string; name: string }): string => `${kind}/${object.namespace}/${name}`;
  const backends = rules.flatMap(({ paths }) =>
    paths.flatMap(({ backend }) => (backend.kind === 'Pipeline' ? keyOf(backend) : [])),
  );
  if (filters === null || cover.length + filters.length + backends.length === 0) return [];
  const route = nginx?.route;
  const answersPreflights = route?.steps.some(({ when }) => when?.some(({ equals }) => equals === 'OPTIONS'));
  const needsPassword = route?.satisfyAny === false && route.authentication.some(({ kind }) => kind === 'Validator');
  const before = [
    ...cover.map(({ key }) => key),
    ...(answersPreflights ? [byAnnotation.cors] : []),
    ...(needsPassword ? [byAnnotation.password] : []),
    ...filters.map(keyOf),
  ];
  const place = { object, path: filters.length === 0 ? '' : path };
  const found = [undefined, ...new Set(backends)].flatMap((backend) => orderWarnings(read, { before, backend }, place));
  return [...new Map(found.map((one) => [one.message, one])).values()];
}

/** The fields of a path that runs these pipelines in order. If one is null, the path answers 503. */
export function pipelineChain(pipelines: readonly (string | null)[]): Pick<PathContent, 'pipeline' | 'through'> {
  if (!pipelines.every((name) => name !== null)) return { pipeline: null };
  const pipeline = pipelines.at(-1) ?? null;
  return pipelines.length > 1 ? { pipeline, through: pipelines.slice(0, -1) } : { pipeline };
}

/** Names everything that a request must pass on its way to a backend of the Ingress, for messages. */
export function attachedTitles(read: Reader, spec: IngressSpec): string[] {
  const own = spec.filters?.map(({ kind, name }) => `${kind} ${name}`) ?? ['the invalid annotation `filters`'];
  return [...classCover(read, spec).map(({ key }) => key.replace('/', ' ')), ...own];
}

export function classCover(read: Reader, spec: IngressSpec): Cover {
  const name = classOfIngress(read, spec);
  const cover = coverOf(read, targetKey({ kind: 'IngressClass', name }, ''));
  const names = namesRequiredBy(name, read.get(classRequirements, ''));
  if (names.length === 0) return cover;
  const required = { by: `IngressClass ${name}`, namespace: classOwner(read, 'default'), names };
  return [...cover, ...missingFilters(read, cover, required)];
}
