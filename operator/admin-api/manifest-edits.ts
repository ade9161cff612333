// Edits the text of a manifest file: adds, replaces or removes one document. The other documents keep their text and
// comments.

import { keyOf } from '#operator/resources/object.ts';
import { readDocument } from '#operator/sources/documents.ts';
import { documentTexts, readYaml } from '#operator/sources/yaml.ts';
import { ApiError } from './route.ts';

export function withDocumentAdded(text: string, document: string): string {
  return text.trim() === '' ? ended(document) : `${ended(text)}---\n${ended(document)}`;
}

/** Replaces every document that defines the object, or removes it if `document` is null. `file` is for messages. */
export function withDocument(
  text: string,
  { key, file }: { key: string; file: string },
  document: string | null,
): string {
  const parts = documentTexts(text);
  const keys = parts.map(keysIn);
  const first = keys.findIndex((some) => some.includes(key));
  if (first === -1) {
    throw new ApiError(409, `${file} has changed or cannot be parsed; correct it, or try again`);
  }
  if (keys.some((some) => some.includes(key) && some.length > 1)) {
    throw new ApiError(
      409,
      `${file} defines the object in a list; edit that file, or separate its objects with \`---\``,
    );
  }
  const edited = parts.map((part, index) => {
    if (keys[index]?.includes(key) !== true) return part;
    return document === null || index !== first ? '' : `${index === 0 ? '' : '---\n'}${ended(document)}`;
  });
  return text.includes('\r\n') ? edited.join('').replaceAll('\n', '\r\n') : edited.join('');
}

function keysIn(part: string): string[] {
  return readYaml(part).documents.flatMap(({ value }) => readDocument(value, '').objects.map(keyOf));
}

function ended(text: string): string {
  return text.endsWith('\n') ? text : `${text}\n`;
}
