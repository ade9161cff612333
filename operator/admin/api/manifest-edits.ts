// Edits the text of a manifest file: adds, replaces or removes one document. The other documents keep their text and
// comments.

import { isMapping } from '#proxy/common/primitives/mapping.ts';
import { readDocument } from '#operator/resources/documents.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import { keyOf } from '#operator/resources/object.ts';
import { documentTexts, readYaml } from '#operator/resources/yaml/yaml.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';

export function withDocumentAdded(text: string, document: string): string {
  return text.trim() === '' ? ended(document) : `${ended(text)}---\n${ended(document)}`;
}

/** Replaces every document that defines the objects, or removes it if `document` is null. `file` is for messages. */
export function withDocument(
  text: string,
  { keys, file, kinds }: { keys: readonly string[]; file: string; kinds: Kinds },
  document: string | null,
): string {
  const wanted = new Set(keys);
  const parts = documentTexts(text).map((part) => ({ part, ...contentsOf(part, kinds) }));
  const hits = new Set(parts.filter((one) => one.keys.some((key) => wanted.has(key))));
  const found = new Set([...hits].flatMap((one) => one.keys));
  if (keys.some((key) => !found.has(key))) {
    throw new Refusal(409, `${file} has changed or cannot be parsed; correct it, or try again`);
  }
  if (found.size > wanted.size || [...hits].some(({ hasMore }) => hasMore)) {
    throw new Refusal(
      409,
      `${file} defines the object in a list; edit that file, or separate its objects with \`---\``,
    );
  }
  const [first] = hits;
  const edited = parts.map((one, index) => {
    if (!hits.has(one)) return one.part;
    return document === null || one !== first ? '' : `${index === 0 ? '' : '---\n'}${ended(document)}`;
  });
  return text.includes('\r\n') ? edited.join('').replaceAll('\n', '\r\n') : edited.join('');
}

/** `hasMore`: the document is a list that may contain entries that are not read here, such as a Deployment. */
function contentsOf(part: string, kinds: Kinds): { keys: string[]; hasMore: boolean } {
  const values = readYaml(part).documents.map(({ value }) => value);
  const read = values.map((value) => readDocument(value, '', kinds));
  const isList =
    values.length > 1 || values.some((value) => Array.isArray(value) || (isMapping(value) && 'items' in value));
  return {
    keys: read.flatMap(({ objects }) => objects.map(keyOf)),
    hasMore: isList && read.some(({ findings }) => findings.length > 0),
  };
}

function ended(text: string): string {
  return text.endsWith('\n') ? text : `${text}\n`;
}
