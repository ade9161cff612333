// Reads keys and header values that are either inline or come from a Secret, a ConfigMap or a file.

import { type SourcedText, sourceId } from '#proxy/common/primitives/schema/sourced-text.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { controlCharacter } from '#proxy/toolkit/fields/header-schema.ts';

type Scope = Pick<FilterScope, 'value'>;

/**
 * Trims a value from `valueFrom`, because editors and `echo` add a line break. Throws unless exactly one line remains.
 */
export function credentialText(scope: Scope, field: SourcedText): string {
  if (typeof field === 'string') return field;
  const text = scope.value(field).trim();
  if (text === '' || controlCharacter.test(text))
    throw new Error(`${sourceId(field.valueFrom)} is empty or has several lines; expected one line of text`);
  return text;
}

export function credentialTexts(scope: Scope, fields: Readonly<Record<string, SourcedText>>): Record<string, string> {
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, credentialText(scope, field)]));
}
