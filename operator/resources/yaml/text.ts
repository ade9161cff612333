// Decodes a manifest, and reports bytes that are not text like an error of YAML.

import { saveAsUtf8, tryFileText } from '#proxy/common/primitives/text/file-text.ts';

export interface TextProblem {
  readonly code: 'InvalidYaml';
  /** One-based. Absent if the problem concerns the whole file. */
  readonly line?: number;
  readonly message: string;
}

export function decodeText(bytes: Buffer): { readonly text: string } | TextProblem {
  const text = tryFileText(bytes);
  if (typeof text === 'string') return { text };
  const { line, message } = text;
  if (line === undefined) return { code: 'InvalidYaml', message };
  return { code: 'InvalidYaml', line, message: `a character in this line is not UTF-8; ${saveAsUtf8}` };
}
