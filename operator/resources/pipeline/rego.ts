// Rego source in filters. Object sources compile it (sources/rego) and report each result as a named file, which
// compile looks up by the digest of the source.

import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { namedFileKey } from '../named-file.ts';
import type { ObjectKey } from '../object.ts';

/** `data` is a bundle in base64. `detail` is the compiler's message, which may quote the source. */
export type CompiledRego =
  | { readonly data: string }
  | { readonly fault: string; readonly detail?: string; readonly remedy: string };

export function compiledRegoKey(sourceBase64: string): ObjectKey {
  return namedFileKey('Rego', sha256Hex(sourceBase64));
}

/** Checks for the magic numbers of gzip and WebAssembly. */
export function isCompiledPolicy(base64: string): boolean {
  return base64.startsWith('H4sI') || base64.startsWith('AGFzbQ');
}
