// Turns the code in a ConfigMap or a file into the `source` of a revision.

import { isBundle } from '#proxy/common/contract/bundled-code.ts';
import { tryFileText } from '#proxy/common/primitives/text/file-text.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { codeFault } from './code.ts';
import { maxCodeLength } from './template.ts';

/** The code, or an error message. */
export type ReadSource = { readonly inline: string } | { readonly gzip: string } | string;

export function inlineSource(inline: string): ReadSource {
  if (inline.length <= maxCodeLength) return codeFault(inline) || { inline };
  return `the code has ${inline.length} characters; expected at most ${maxCodeLength}; \`easegress bundle\` compresses it`;
}

export function storedSource(base64: string): ReadSource {
  const bytes = Buffer.from(base64, 'base64');
  if (isBundle(bytes)) return { gzip: base64 };
  const code = tryFileText(bytes, 'the code');
  return typeof code === 'string' ? inlineSource(code) : code.message;
}

/** `spec`: that of the File object, which only a folder has. */
export function fileSource(file: string, spec: RawObject['spec'] | null | undefined): ReadSource {
  const { data, error, fault, remedy } = spec ?? {};
  if (typeof error === 'string') return error;
  if (typeof data === 'string') return { gzip: data };
  if (typeof fault === 'string') return `${JSON.stringify(file)} ${fault}; ${String(remedy)}`;
  return `a cluster cannot read the file ${JSON.stringify(file)}; apply the output of \`easegress bundle\` for its folder instead`;
}
