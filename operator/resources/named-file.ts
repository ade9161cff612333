// A file that an object refers to. File sources emit it next to that object, as an internal kind that users cannot write.

import type { ObjectKey } from './object.ts';

export const fileKind = 'File';

/** The `spec` of a File object. */
export type FileValue =
  /** The content in base64, and the absolute path. With `error`, code could not be bundled, and the content throws it. */
  | { readonly data: string; readonly path: string; readonly error?: string }
  /** What is wrong, as the end of a sentence about the file, and what to do. */
  | { readonly fault: string; readonly remedy: string };

/** `owner`: the key of the referring object. `file`: the path as written in that object. */
export function namedFileKey(owner: string, file: string): ObjectKey {
  return { kind: fileKind, namespace: '', name: `${owner} ${file}` };
}
