// A file that an object refers to. File sources emit it next to that object, as an internal kind that users cannot write.

import type { ObjectKey } from './object.ts';

export const fileKind = 'File';

/** JSON and YAML files are read up to this size, because they may be OpenAPI documents. */
export const maxDocumentBytes = 32 * 1024 * 1024;

export type { FileValue } from './object.ts';

/** The `spec` of the File object for a folder that a filter serves. Its name ends with a slash. */
export type FolderValue = {
  /** The absolute path. */
  readonly folder: string;
  readonly found: 'as stated' | 'beside the manifest' | 'nowhere';
};

/** `owner`: the key of the referring object. `file`: the path as written in that object. */
export function namedFileKey(owner: string, file: string): ObjectKey {
  return { kind: fileKind, namespace: '', name: `${owner} ${file}` };
}
