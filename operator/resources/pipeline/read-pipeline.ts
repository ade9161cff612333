// Reads a Pipeline, a Filter or one side of a GlobalFilter. An invalid filter refuses the whole pipeline, because without it
// more requests could be accepted than intended. compile checks the flow, because that needs the referenced Filter objects.

import { isMapping, listOf, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { isObjectName } from '#proxy/common/primitives/text/names.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { filterSchema, type FilterSpec } from './filter.ts';
import { readFilter } from './filter-entry.ts';
import { isError, type FieldPath, type Finding, type Reading } from '../validation/finding.ts';
import { globalFilterSchema, type GlobalFilterSpec, targetKinds } from './global-filter.ts';
import type { PolicyTarget } from '../policy-target.ts';
import { pipelineSchema, type FilterEntry, type PipelineSpec } from './pipeline.ts';
import { readFields } from '../validation/read-fields.ts';
import { readBounded } from '../validation/regexp-bounds.ts';

export function readPipeline(raw: unknown, at: FieldPath): Reading<PipelineSpec> {
  const { value, cleaned, findings } = readFields(pipelineSchema, raw, { at });
  // Checks the filters even if other fields are invalid, so that users see all errors at once.
  const entries = listOf(value?.filters ?? mappingOf(cleaned)['filters']).filter(isMapping);
  const read = entries.map((entry, index) => readEntry(entry, [...at, 'filters', index]));
  const all = [...findings, ...read.flatMap((entry) => entry.findings)];
  if (value === null) return { value: null, findings: all };
  return { value: { ...value, filters: read.map((entry) => entry.value), refused: all.some(isError) }, findings: all };
}

export function readFilterObject(raw: Readonly<Record<string, unknown>>, at: FieldPath): Reading<FilterSpec> {
  const { value, findings } = readFields(filterSchema, raw, { at });
  if (value === null) return { value: null, findings };
  const { kind, ...fields } = value;
  const read = readFilter(kind, fields, at);
  const all = [...findings, ...read.findings];
  return { value: read.spec === null || all.some(isError) ? null : { kind, spec: read.spec }, findings: all };
}

/** An invalid object keeps its targets, so that their routes answer 503 instead of losing the filters. */
export function readGlobalFilter(raw: unknown, at: FieldPath): Reading<GlobalFilterSpec> {
  const { value, findings } = readBounded(raw, () => readSides(raw, at));
  const targets = targetsOf(raw);
  return { value: value === null && targets.length === 0 ? null : { ...(value ?? noSides), targets }, findings };
}

const noSides = { beforePipeline: null, afterPipeline: null, fallthrough: { beforePipeline: false, pipeline: false } };

/** Above the limit of the schema, so that a list that is too long still closes its routes. */
const maxTargetsRead = 256;

/** The targets that an unvalidated spec means, even if it misspells the field or a kind. */
export function targetsOf(spec: unknown): PolicyTarget[] {
  const configured = Object.entries(mappingOf(spec)).flatMap(([field, value]) =>
    nearest(field, ['targetRefs']) === null ? [] : value,
  );
  return configured
    .slice(0, maxTargetsRead)
    .map(mappingOf)
    .flatMap(({ kind: written, name, sectionName }, index) => {
      if (typeof name !== 'string' || !isObjectName(name)) return [];
      const near = nearest(String(written), targetKinds);
      const section =
        typeof sectionName === 'string' && sectionName !== '' ? { sectionName: sectionName.slice(0, 253) } : {};
      return targetKinds
        .filter((kind) => near === null || kind === near)
        .map((kind) => ({ index, kind, name, ...section }));
    });
}

function readSides(raw: unknown, at: FieldPath): Reading<Omit<GlobalFilterSpec, 'targets'>> {
  const { value, cleaned, findings } = readFields(globalFilterSchema, raw, { at });
  // Reads both sides again as pipelines, which only adds findings about their filters.
  const sides = (['beforePipeline', 'afterPipeline'] as const).map((side): Reading<PipelineSpec> | null => {
    const configured = (cleaned as Record<string, unknown> | null)?.[side];
    return configured === undefined ? null : readPipeline(configured, [...at, side]);
  });
  const known = new Set(findings.map((finding) => `${finding.code} ${finding.path.join('/')}`));
  const all = [
    ...findings,
    ...sides.flatMap((side) => side?.findings ?? []).filter((one) => !known.has(`${one.code} ${one.path.join('/')}`)),
  ];
  if (value === null || sides.some((side) => side?.value === null)) return { value: null, findings: all };
  const refused = all.some(isError);
  const [before = null, after = null] = sides.map((side) => (side?.value ? { ...side.value, refused } : null));
  return {
    value: { beforePipeline: before, afterPipeline: after, fallthrough: value.fallthrough },
    findings: all,
  };
}

interface EntryReading {
  readonly value: FilterEntry;
  readonly findings: readonly Finding[];
}

function readEntry(entry: Readonly<Record<string, unknown>>, at: FieldPath): EntryReading {
  const { name, kind, filterRef, ...fields } = entry;
  if (filterRef === undefined) {
    const { spec, findings } = readFilter(kind, fields, at);
    return { value: { name: String(name), kind: String(kind), filterRef: null, spec }, findings };
  }
  const extra = [...(kind === undefined || kind === '' ? [] : ['kind']), ...Object.keys(fields)];
  if (extra.length > 0) {
    const message = `\`filterRef\` cannot be combined with ${extra.map((field) => `\`${field}\``).join(', ')}; use either the reference or a filter of its own`;
    const value = { name: String(name), kind: '', filterRef: null, spec: null };
    return { value, findings: [{ code: 'InvalidField', path: [...at, 'filterRef'], message }] };
  }
  const reference = (filterRef as { name?: unknown } | null)?.name;
  return { value: { name: String(name), kind: '', filterRef: { name: String(reference) }, spec: {} }, findings: [] };
}
