// Decodes files that people edit and filters read, such as user lists, lookup tables and public keys. Not for secrets,
// whose bytes must stay as they are.

import { isUtf8 } from 'node:buffer';

/** Reads UTF-8, UTF-16 with a byte order mark (as Windows PowerShell writes it), and Windows-1252. */
export function fileText(bytes: Buffer): string {
  const mark = bytes.toString('hex', 0, 2);
  if (mark === 'fffe') return new TextDecoder('utf-16le').decode(bytes);
  if (mark === 'feff') return new TextDecoder('utf-16be').decode(bytes);
  const utf8 = new TextDecoder();
  if (isUtf8(bytes)) return utf8.decode(bytes);
  // Line by line, so that one entry added with another editor does not change the others.
  const legacy = new TextDecoder('windows-1252');
  const lines = bytes
    .toString('latin1')
    .split('\n')
    .map((line) => Buffer.from(line, 'latin1'));
  return lines.map((line) => (isUtf8(line) ? utf8 : legacy).decode(line)).join('\n');
}
