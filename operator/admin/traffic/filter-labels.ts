// Names generated filters by the annotations and fields that they come from. The names of the filters, such as `rules`,
// stay in logs, metrics and JSON output.

import type { CompiledUnit, WrittenField } from '#operator/compile/result.ts';
import { titleOf } from '#operator/resources/object.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { mappingOf, mappingsIn, ownValue } from '#proxy/common/primitives/mapping.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import type { Problem } from './page.ts';

const maxFields = 6;
/** The label of filters and steps that come from no annotation or field, because every Ingress or route gets them. */
const builtIn = 'built-in rules';

/** Returns a label such as "`enable-cors`, `rewrite-target`". Null for a filter that a user has written and named. */
export function filterLabel(pipeline: CompiledUnit | undefined, name: string): string | null {
  const origin = ownValue(pipeline?.filterOrigins, name);
  if (origin !== undefined) return fieldsText(origin.fields) || builtIn;
  const isForwarder = filterSchemas.get(filterOf(pipeline, name)?.kind ?? '')?.role === 'forwarder';
  return isForwarder && isOfRoute(pipeline?.unit) ? 'backend' : null;
}

/** The label of one step of a generated Rewriter. */
export function stepLabel(pipeline: CompiledUnit | undefined, name: string, step: number): string {
  return fieldsText(ownValue(pipeline?.filterOrigins, name)?.steps?.[step] ?? []) || builtIn;
}

/** A short label for tables, with the last part of each field. Empty for built-in rules, and null for a user's own filter. */
export function briefLabel(pipeline: CompiledUnit | undefined, name: string): string | [] | null {
  const { fields } = ownValue(pipeline?.filterOrigins, name) ?? {};
  if (fields === undefined) return filterLabel(pipeline, name);
  const names = new Set(fields.map((field) => field.name.slice(field.name.lastIndexOf('.') + 1)));
  return someOf([...names], maxFields).join(', ') || [];
}

/** Whether the unit is generated from an Ingress or a route, whose authors name no filters and no pools. */
export function isOfRoute(unit: Pick<Unit, 'origins'> | undefined): boolean {
  return /(?:Ingress|Route)$/.test(unit?.origins[0]?.kind ?? '');
}

/** Like filterLabel(), but only with the fields that refuse requests. `detail` is that of a failure, and selects among them. */
export function refusalLabel(pipeline: CompiledUnit | undefined, name: string, detail = ''): string | null {
  const { steps } = ownValue(pipeline?.filterOrigins, name) ?? {};
  if (steps === undefined) return filterLabel(pipeline, name);
  const fields = mappingsIn(filterOf(pipeline, name)?.spec['steps']).flatMap((step, index) => {
    const refuses = mappingsIn(step['do']).some(({ respond }) => {
      const { status, reason } = mappingOf(respond);
      return Number(status) >= 400 && (detail === '' || reason === detail);
    });
    return refuses ? (steps[index] ?? []) : [];
  });
  return fieldsText(fields, ' or ') || builtIn;
}

/** Names a filter, or one step of a Rewriter, together with its object: "`auth-url` of Ingress shop/admin". */
export function filterText(pipeline: CompiledUnit | undefined, name: string, step?: number): string {
  const [origin] = pipeline?.unit.origins ?? [];
  const object = origin === undefined ? 'a pipeline' : titleOf(origin);
  const { fields, steps } = ownValue(pipeline?.filterOrigins, name) ?? {};
  if (fields !== undefined) {
    const own = steps === undefined || step === undefined ? fields : (steps[step] ?? []);
    const text = fieldsText(own) || 'a built-in rule';
    return own.length > 0 && own.every(({ of }) => of !== undefined) ? text : `${text} of ${object}`;
  }
  if (filterLabel(pipeline, name) !== null) return `the backend of ${object}`;
  const kind = filterOf(pipeline, name)?.kind;
  if (kind === undefined) return `${name} of ${object}`;
  return origin?.kind === 'Filter' ? `${object} (${kind})` : `filter ${name} (${kind}) of ${object}`;
}

/** Matches `filter NAME (Kind)`, `NAME (Kind, phrase)` and `filter NAME`. */
const mention = /(?:\bfilter )?([\w.~-]+) \(([A-Z]\w+)([^()]*)\)|\bfilter ([\w.~-]*\w)/g;

/** Labels the cause of a problem. Only the fields that refuse requests can make a route fail, but any can make it slow. */
export function withCauseLabels(pipelines: readonly CompiledUnit[], kind: Problem['kind'], text: string): string {
  return withFilterLabels(pipelines, text, kind === 'slow' || kind === 'slower' ? filterLabel : refusalLabel);
}

/** Replaces the generated filters of these pipelines in a text with their labels. */
export function withFilterLabels(pipelines: readonly CompiledUnit[], text: string, label = filterLabel): string {
  return text.replaceAll(mention, (found: string, ...groups: (string | undefined)[]) => {
    const [withKind, kind, phrases = '', alone] = groups;
    const name = withKind ?? alone ?? '';
    const labels = pipelines
      .filter((pipeline) => {
        const filter = filterOf(pipeline, name);
        return filter !== undefined && (kind ?? filter.kind) === filter.kind;
      })
      .map((pipeline) => label(pipeline, name));
    // A user's own filter may have the name of a generated one.
    if (labels.length === 0 || labels.includes(null)) return found;
    return [...new Set(labels)].join(', ') + (phrases && ` (${phrases.slice(2)})`);
  });
}

function fieldsText(fields: readonly WrittenField[], joint = ', '): string {
  const texts = fields.map(({ name, of }) => `\`${name}\`${of === undefined ? '' : ` of ${of}`}`);
  return someOf([...new Set(texts)], maxFields).join(joint);
}

function filterOf(pipeline: CompiledUnit | undefined, name: string) {
  const { unit } = pipeline ?? {};
  return unit?.kind === 'pipeline' ? unit.content.filters.find((filter) => filter.name === name) : undefined;
}
