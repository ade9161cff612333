// A file that a filter refers to. File sources emit it next to the referring object, as an internal kind that users
// cannot write. Its `spec` is either `{data, path}`, the base64 content and the absolute path, or `{fault, remedy}`:
// what is wrong, as the end of a sentence about the file, and what to do.

import type { ObjectKey } from './object.ts';

export const fileKind = 'File';

/** `owner`: the key of the referring object. `file`: the path as written in that object. */
export function namedFileKey(owner: string, file: string): ObjectKey {
  return { kind: fileKind, namespace: '', name: `${owner} ${file}` };
}
