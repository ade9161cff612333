// People check a file here and then give it to kubectl, which reads some YAML differently (yaml/kubectl-reading.ts). A field
// that refuses our reading but takes kubectl's, such as `disabled: yes`, gets kubectl's value. Every other difference keeps
// our meaning, because kubectl's could open a route, and gets a warning with a spelling that both read alike.

import type { z } from 'zod';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { isMapping, type Mapping, mappingOf, memberOf, ownValue, textOf } from '#proxy/common/primitives/mapping.ts';
import { metaOf, shapeOf } from '#proxy/common/primitives/schema/shape.ts';
import { isCredentialName } from '#proxy/common/primitives/text/credential-names.ts';
import type { ResourceKind } from './kind.ts';
import type { FieldPath } from './validation/finding.ts';
import { Difference, kubectlReadingOf, plainValue } from './yaml/kubectl-reading.ts';

export interface Warning {
  readonly path: FieldPath;
  readonly message: string;
}

interface Place {
  readonly path: FieldPath;
  readonly isSecret: boolean;
  readonly warnings: Warning[];
}

const maxWarnings = 50;

/** `value` is the document itself unless a field has taken kubectl's value. */
export function compareWithKubectl(document: Mapping, kind: ResourceKind): { value: Mapping; warnings: Warning[] } {
  const reading = kubectlReadingOf(document);
  const warnings: Warning[] = [];
  const at = (...path: string[]): Place => ({ path, isSecret: false, warnings });
  // kubectl never gets a document in Easegress's own form, which has the fields of `spec` at its top.
  if (!isMapping(document['metadata']))
    return { value: mappingOf(compare(kind.schema, document, reading, at())), warnings: [] };
  const [metadata, theirs] = [document['metadata'], memberOf(reading, 'metadata')];
  for (const field of ['name', 'namespace']) warnOfAll(metadata[field], memberOf(theirs, field), at('metadata', field));
  for (const field of ['labels', 'annotations'])
    warnOfMarks(metadata[field], memberOf(theirs, field), at('metadata', field));
  if (theirs instanceof Difference) warnOfAll(metadata, theirs, at('metadata'));
  // The schemas of other controllers' kinds do not say which fields are booleans.
  if (reading === document || kind.foreign === true) return { value: document, warnings };
  if (kind.body === 'whole') return { value: mappingOf(compare(kind.schema, document, reading, at())), warnings };
  const spec = compare(kind.schema, document['spec'], memberOf(reading, 'spec'), at('spec'));
  return { value: { ...document, spec }, warnings };
}

/** The fields that the schema knows in this value. Those of a filter depend on its `kind`. */
export function fieldsOf(schema: z.ZodType | undefined, value: Mapping): Readonly<Record<string, z.ZodType>> {
  const shape = schema === undefined ? null : shapeOf(schema);
  if (shape?.type === 'choice') return fieldsOf(shape.options.get(textOf(value[shape.key])), value);
  if (shape?.type !== 'object') return {};
  const isFilter = shape.unknown === 'keep' && 'kind' in shape.fields;
  return isFilter ? fieldsOf(filterSchemas.get(textOf(value['kind']))?.spec, value) : shape.fields;
}

/** Returns the value to use. A field that the schema does not know is left to validation. */
function compare(schema: z.ZodType | undefined, ours: unknown, theirs: unknown, outer: Place): unknown {
  if (schema === undefined || ours === theirs) return ours;
  const place = metaOf(schema).secret ? { ...outer, isSecret: true } : outer;
  const shape = shapeOf(schema);
  const isOverwritten = theirs instanceof Difference && theirs.text === null;
  if (!isOverwritten && shape.type === 'list' && Array.isArray(ours))
    return ours.map((item, index) => compare(shape.item, item, memberOf(theirs, index), below(place, index)));
  if (!isOverwritten && shape.type !== 'leaf' && isMapping(ours)) {
    const fields = { ...(shape.type === 'object' && shape.fields), ...fieldsOf(schema, ours) };
    const compared = Object.entries(ours).map(([key, member]) => {
      const field = shape.type === 'map' ? shape.value : ownValue(fields, key);
      return [key, compare(field, member, memberOf(theirs, key), below(place, key))];
    });
    return Object.fromEntries(compared);
  }
  if (theirs === undefined || isOverwritten || schema.safeParse(ours).success) {
    warnOfAll(ours, theirs, place);
    return ours;
  }
  const value = plainValue(theirs);
  return theirs instanceof Difference && schema.safeParse(value).success ? value : ours;
}

/** For free data, and for a value that its field accepts. */
function warnOfAll(ours: unknown, theirs: unknown, place: Place): void {
  if (ours === theirs) return;
  if (theirs === undefined)
    warn(place, 'is a key that kubectl reads as a boolean or another number; put the key in quotes');
  else if (theirs instanceof Difference) warn(place, explanationOf(ours, theirs, place));
  else if (typeof ours === 'object' && ours !== null) {
    for (const [key, member] of Array.isArray(ours) ? ours.entries() : Object.entries(ours))
      warnOfAll(member, memberOf(theirs, key), below(place, key));
  }
}

/** A folder turns the values of labels and annotations into texts, but the API server only takes texts. */
function warnOfMarks(ours: unknown, theirs: unknown, place: Place): void {
  if (theirs instanceof Difference) return warnOfAll(ours, theirs, place);
  for (const [key, member] of Object.entries(mappingOf(ours))) {
    const read = memberOf(theirs, key);
    if (member === null || (typeof member === 'string' && read === member)) continue;
    const inner = below(place, key);
    if (read === undefined || (read instanceof Difference && read.text === null)) warnOfAll(member, read, inner);
    else {
      const text = typeof member === 'string' ? member : JSON.stringify(member);
      const remedy =
        inner.isSecret || typeof member === 'object' ? 'put it in quotes' : `write \`"${text.slice(0, 80)}"\``;
      warn(inner, `is not a text for kubectl, which therefore refuses the object; ${remedy}`);
    }
  }
}

function explanationOf(ours: unknown, { value, text }: Difference, { isSecret }: Place): string {
  if (text === null)
    return 'keeps its value here, but kubectl and Helm let the `<<` below it overwrite it; move `<<` above it';
  if (isSecret || text.length > 80) return 'has another value for kubectl and Helm; put it in quotes';
  if (typeof value === 'number' && !Number.isFinite(value))
    return `is \`${text}\`, which kubectl refuses; put it in quotes`;
  const [here, there] = [JSON.stringify(ours), JSON.stringify(value)];
  return `is \`${text}\`, which means ${here} here, but ${there} for kubectl and Helm; write \`${here}\` to keep its meaning`;
}

function below({ path, isSecret, warnings }: Place, step: string | number): Place {
  return { path: [...path, step], isSecret: isSecret || isCredentialName(String(step)), warnings };
}

function warn({ path, warnings }: Place, problem: string): void {
  const name = String(path.findLast((step) => typeof step === 'string')).slice(0, 128);
  if (warnings.length < maxWarnings) warnings.push({ path, message: `\`${name}\` ${problem}` });
}
