// Decodes a manifest. YAML may be UTF-8, UTF-16 or UTF-32, as its first bytes indicate (YAML 1.2.2, 5.2); Windows
// PowerShell writes UTF-16 when output is redirected to a file. Any other encoding is refused with the offending line,
// because guessing a code page would silently change names and passwords.

import { isUtf8 } from 'node:buffer';

export interface TextProblem {
  readonly code: 'InvalidYaml';
  /** One-based. Absent if the problem concerns the whole file. */
  readonly line?: number;
  readonly message: string;
}

export function decodeText(bytes: Buffer): { readonly text: string } | TextProblem {
  const encoding = encodingOf(bytes);
  if (encoding === 'utf-32') return { code: 'InvalidYaml', message: 'the file is UTF-32 text; save it as UTF-8' };
  try {
    return { text: new TextDecoder(encoding, { fatal: true }).decode(bytes) };
  } catch {
    return encoding === 'utf-8' ? notUtf8(bytes) : { code: 'InvalidYaml', message: notText };
  }
}

const notText = 'the file is not text; save it as UTF-8, or remove it from the folder';

/** A file begins with a byte order mark or ASCII, so the adjacent zero bytes reveal the character width. */
function encodingOf(bytes: Buffer): 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32' {
  const [a, b, c, d] = bytes;
  if (a === 0xff && b === 0xfe) return c === 0 && d === 0 ? 'utf-32' : 'utf-16le';
  if (a === 0xfe && b === 0xff) return 'utf-16be';
  if (a === 0 && b === 0) return 'utf-32';
  if (a !== 0 && b === 0) return c === 0 && d === 0 ? 'utf-32' : 'utf-16le';
  return a === 0 && b !== undefined ? 'utf-16be' : 'utf-8';
}

function notUtf8(bytes: Buffer): TextProblem {
  if (bytes.includes(0)) return { code: 'InvalidYaml', message: notText };
  let line = 1;
  for (let start = 0; start < bytes.length; line++) {
    const end = bytes.indexOf(0x0a, start);
    const next = end === -1 ? bytes.length : end + 1;
    if (!isUtf8(bytes.subarray(start, next))) break;
    start = next;
  }
  const message =
    'a character in this line is not UTF-8; save the file as UTF-8, not in an encoding such as Windows-1252';
  return { code: 'InvalidYaml', line, message };
}
