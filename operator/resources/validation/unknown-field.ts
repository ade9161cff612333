// Judges an unknown field by the fields that it resembles. The code and `facts.suggestion` decide whether an object or an
// edit is refused, so they must stay the same for every input. field-hint.ts words the advice.

import type { z } from 'zod';
import { metaOf } from '#proxy/common/primitives/schema/shape.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { hintFor, renameTo, synonymsOf, type UnknownField } from './field-hint.ts';
import { fieldsCalled } from './fields-called.ts';
import { type FieldPath, type Finding, formatPath } from './finding.ts';

interface Verdict {
  /** What the intended field does, if the object must not be served without it. */
  readonly resembles: 'protection' | 'restriction' | null;
  /** The field of which the name counts as a misspelling. */
  readonly suggestion: string | null;
  readonly remedy: string | undefined;
}

const effects = {
  protection: 'and a similar one restricts access',
  restriction: 'and a similar one narrows what is accepted (remove this one to accept everything)',
  none: 'so it has no effect',
};

/** `isInRestriction`: the field is inside a field that restricts access. */
export function unknownFieldFinding(unknown: UnknownField, path: FieldPath, isInRestriction: boolean): Finding {
  const { resembles, suggestion, remedy } = verdictOn(unknown, isInRestriction);
  const code = resembles === null ? 'UnknownField' : 'UnknownProtectingField';
  const message = `there is no field \`${formatPath([unknown.name])}\` here, ${effects[resembles ?? 'none']}; ${remedy ?? 'remove it'}`;
  return {
    code,
    path,
    message,
    facts: { ...(suggestion !== null && { suggestion }), ...(remedy !== undefined && { remedy }) },
  };
}

function verdictOn(unknown: UnknownField, isInRestriction: boolean): Verdict {
  const { name, fields, root, written } = unknown;
  // Is only called with keys of `fields`.
  const meta = (field: string) => metaOf(fields[field] as z.ZodType);
  const guessed = Object.keys(fields).find((field) => meta(field).guesses.includes(name));
  if (guessed !== undefined) {
    const resembles = meta(guessed).restricts === true ? 'restriction' : null;
    return { resembles, suggestion: guessed, remedy: renameTo(guessed, unknown) };
  }
  const reference = `${name}Ref`;
  const near =
    Object.hasOwn(fields, reference) && meta(reference).protects ? reference : nearest(name, Object.keys(fields));
  const nearProtects = near !== null && meta(near).protects;
  const elsewhere = near !== null && sameLetters(near, name) ? [] : fieldsCalled(root, name);
  const protects = nearProtects || elsewhere.some((field) => field.protects);
  const longer = near === null && !protects ? longerName(unknown) : null;
  const active = longer ?? (near === null || meta(near).inactive ? null : near);
  const misplaced = longer === null && !nearProtects ? elsewhere[0] : undefined;
  const restricts = (active !== null && (meta(active).restricts ?? isInRestriction)) || misplaced?.restricts === true;
  const synonym = synonymsOf(name).find((field) => Object.hasOwn(fields, field) && !Object.hasOwn(written, field));
  const isSynonym = synonym !== undefined && (meta(synonym).protects || (meta(synonym).restricts ?? isInRestriction));
  return {
    resembles: protects ? 'protection' : restricts || isSynonym ? 'restriction' : null,
    suggestion: misplaced === undefined ? active : null,
    remedy: hintFor(unknown, near ?? longer),
  };
}

/** Suggests `pathPrefix` for `prefix`: the only field here with this ending is more likely than one in another object. */
function longerName({ fields, name }: UnknownField): string | null {
  const word = name.slice(0, 1).toUpperCase() + name.slice(1);
  const all = Object.entries(fields).filter(([known]) => known.endsWith(word));
  // If several fields are similar, such as `pathPrefix` and `stripPrefix`, assume that the restricting one was meant.
  const [one, ...others] = all.length > 1 ? all.filter(([, field]) => metaOf(field).restricts === true) : all;
  return one === undefined || others.length > 0 || metaOf(one[1]).protects ? null : one[0];
}

function sameLetters(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}
