import { readFileSync } from 'node:fs';

/** Reads a small file of the operating system, such as `/etc/hosts`. Empty if the file cannot be read. */
export function readOptionalFile(path: string): string {
  try {
    // With any other encoding, Node allocates a buffer of 64 KiB for each file in /proc or /sys.
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
