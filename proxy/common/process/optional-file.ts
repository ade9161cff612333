import { readFileSync } from 'node:fs';

/** Reads a small file of the operating system, such as `/etc/hosts`. Empty if the file cannot be read. */
export function readOptionalFile(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}
