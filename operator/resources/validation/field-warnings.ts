// Warns about valid fields that do not work as written, from what their schemas declare: a dependency on another field
// (dependency.ts), or a syntax that the field lacks (syntax.ts). inspect.ts calls it for each mapping.

import type { z } from 'zod';
import { type Mapping, mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { isOn } from '#proxy/common/primitives/schema/dependency.ts';
import { absenceOf, metaOf, shapeOf } from '#proxy/common/primitives/schema/shape.ts';
import type { ForeignSyntax, SyntaxCheck } from '#proxy/common/primitives/schema/syntax.ts';
import { isCredentialName } from '#proxy/common/primitives/text/credential-names.ts';
import { abridged, quoted } from '#proxy/common/primitives/text/wording.ts';
import type { FieldPath, Finding } from './finding.ts';

type Fields = Readonly<Record<string, z.ZodType>>;

/** A URL with a password, or with a query, which may hold an API key. */
const urlWithCredentials = /^\w+:\/\/.*[@?]/;

/** The headers in which clients send a literal `*`. */
const takesStar = /^(?:if-(?:none-)?match|accept-\w+)$/i;

const declaringFields = new WeakMap<Fields, readonly [string, z.ZodType][]>();

/** Appends the warnings about one mapping to `found`. The mapping `written` is not validated yet; `at` is its path. */
export function addFieldWarnings(fields: Fields, written: Mapping, at: FieldPath, found: Finding[]): void {
  const declaring = declaringFields.getOrInsertComputed(fields, () =>
    Object.entries(fields).filter(([, field]) => metaOf(field).dependency ?? syntaxOf(field)),
  );
  for (const [name, field] of declaring) {
    const value = written[name];
    if (!isOn(value)) continue;
    const unmet = metaOf(field).dependency?.(written, value) ?? null;
    if (unmet !== null && !sameValue(value, absenceOf(field).fallback))
      found.push({ code: 'FieldWithoutEffect', path: [...at, name], message: `\`${name}\` ${unmet}` });
    const check = syntaxOf(field);
    if (check === undefined) continue;
    for (const [steps, text] of textsIn(field, value)) {
      const foreign = typeof text === 'string' ? check(text, written) : null;
      if (foreign === null) continue;
      // A header is named by its key in a map, or by `name` or `key` beside its value.
      const names = [steps[0], at.at(-1), written['name'], written['key']].map(textOf);
      if (text === '*' && names.some((one) => takesStar.test(one))) continue;
      const isMarked = metaOf(field).secret || metaOf(entryOf(field)).secret;
      const isSecret = isMarked || names.some(isCredentialName) || urlWithCredentials.test(textOf(text));
      found.push(syntaxFinding([...at, name, ...steps], foreign, isSecret));
    }
  }
}

/** For a text whose syntax depends on more than the mapping around it, so that its schema cannot declare it. */
export function syntaxFindings({ syntax }: { syntax: SyntaxCheck }, text: string, path: FieldPath): Finding[] {
  const foreign = syntax(text, {});
  return foreign === null ? [] : [syntaxFinding(path, foreign, false)];
}

/** Checks the syntax of an annotation's value. The result is spread into what the reader of that annotation returns. */
export function syntaxComplaint({ syntax }: { syntax: SyntaxCheck }, value: string) {
  const foreign = syntax(value, {});
  return foreign === null
    ? {}
    : { but: { code: 'UnsupportedSyntax', why: `has ${quoted(foreign.found)}, which ${foreign.effect}` } as const };
}

function syntaxFinding(path: FieldPath, { found, effect }: ForeignSyntax, isSecret: boolean): Finding {
  const name = abridged(String(path.findLast((step) => typeof step === 'string')), 80);
  const shown = isSecret ? 'a placeholder or pattern (not shown)' : quoted(found);
  return { code: 'UnsupportedSyntax', path, message: `\`${name}\` has ${shown}, which ${effect}` };
}

/** A list or map can declare the syntax of its entries. */
function syntaxOf(field: z.ZodType): SyntaxCheck | undefined {
  return metaOf(field).syntax ?? metaOf(entryOf(field)).syntax;
}

function entryOf(field: z.ZodType): z.ZodType {
  const shape = shapeOf(field);
  return shape.type === 'list' ? shape.item : shape.type === 'map' ? shape.value : field;
}

function textsIn(field: z.ZodType, value: unknown): (readonly [FieldPath, unknown])[] {
  if (Array.isArray(value)) return value.map((item: unknown, index) => [[index], item]);
  if (shapeOf(field).type !== 'map') return [[[], value]];
  return Object.entries(mappingOf(value)).map(([key, member]) => [[key], member]);
}
