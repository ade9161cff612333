// Decides which objects are still served although their file no longer contains them, and reports those objects.
// Normally, removing an object from its file deletes the object. There are two exceptions:
//
//   a document cannot be read   it may be the missing object, so the object stays
//   an edit is refused          the previous version of the edited object is served, so what that version needs stays
//
// Objects of a `revocable` kind grant access, so they are only kept while an unreadable document mentions their name.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { sharedValue } from '#proxy/common/primitives/same-value.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import type { FindObject, Kinds } from '#operator/resources/kind.ts';
import { keyOf, type RawObject, titleOf } from '#operator/resources/object.ts';
import { locatedAt } from '#operator/resources/validation/finding.ts';

/** Returns the `removed` objects that the `retained` versions need. `find` looks up all other objects. */
export type FindNeeded = (
  retained: readonly RawObject[],
  removed: readonly RawObject[],
  find: FindObject,
) => readonly RawObject[];

/**
 * Returns the `missing` objects that an unreadable part of a file may define. `text` is the whole file, and `readable`
 * has the texts of its readable documents.
 */
export function possiblyUnread(
  missing: readonly RawObject[],
  { text, readable }: { readonly text: string; readonly readable: Iterable<string> },
  kinds: Kinds,
): readonly RawObject[] {
  const isRevocable = ({ kind }: RawObject): boolean => kinds.get(kind)?.revocable === true;
  const mentions = new Map(missing.filter(isRevocable).map(({ name }) => [name, 0]));
  if (mentions.size === 0) return missing;
  const count = (part: string, step: number): void => {
    for (const [word] of part.replaceAll(/^[ \t]*#.*/gm, '').matchAll(/[^\s"',:{}[\]]+/g)) {
      const known = mentions.get(word);
      if (known !== undefined) mentions.set(word, known + step);
    }
  };
  count(text, 1);
  for (const part of readable) count(part, -1);
  return missing.filter((object) => !isRevocable(object) || (mentions.get(object.name) ?? 0) > 0);
}

const reasons = {
  unreadable: 'its file cannot be read completely; correct the file',
  needed: 'it was removed, but an object with a refused edit still needs it; correct that object',
} as const;

const maxNamesShown = 20;

/**
 * Puts the `kept` objects back into the `objects` of the file at `place`. Returns a finding for the file that lists
 * them.
 */
export function keepObjects(
  kept: readonly RawObject[],
  why: keyof typeof reasons,
  {
    place,
    objects,
    kinds,
  }: { readonly place: string; readonly objects: Map<string, RawObject>; readonly kinds: Kinds },
): Diagnostic[] {
  if (kept.length === 0) return [];
  const hasStatus = ({ kind }: RawObject): boolean => kinds.get(kind)?.status !== undefined;
  for (const object of kept) {
    const { kind, namespace, name } = object;
    const message = `the previous version is served until the next restart: ${reasons[why]}`;
    const refusedEdit = [diagnostic('EarlierVersionServed', { kind, namespace, name }, '', message)];
    objects.set(keyOf(object), hasStatus(object) ? sharedValue(object, { ...object, refusedEdit }) : object);
  }
  // The list may be cut short. Objects without a status come first, because nothing else reports them.
  const names = kept.toSorted((a, b) => Number(hasStatus(a)) - Number(hasStatus(b))).map(titleOf);
  const message = `the previous version of these objects is served until the next restart: ${someOf(names, maxNamesShown).join(', ')}`;
  return [
    diagnostic('EarlierVersionServed', { kind: 'File', namespace: '', name: place }, '', locatedAt(place, message)),
  ];
}
