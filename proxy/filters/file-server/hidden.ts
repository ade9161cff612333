// Matches paths against the FileServer's `hidden` patterns. On case-insensitive file systems (macOS, SMB), `/PRIVATE`
// opens `/private`, so a pattern must hide every spelling. On other file systems, it only hides the exact spelling.

import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { compileGlob, type Glob } from '#proxy/toolkit/fields/glob.ts';

/** `path` is relative to `root`, and begins with `/`. */
type Matcher = (root: string, path: string) => boolean;

export class HiddenFiles {
  readonly matches: Matcher;
  private readonly matchesFolded: Matcher;

  constructor(patterns: readonly string[]) {
    this.matches = matcherOf(patterns);
    this.matchesFolded = matcherOf(patterns.map(fold));
  }

  /** Whether the path is another spelling of a hidden one. `extension` is that of a precompressed file. */
  async matchesAlias(root: string, path: string, extension: string): Promise<boolean> {
    return this.matchesFolded(fold(root), fold(path)) && (await hasOtherSpelling(root, path + extension));
  }
}

function matcherOf(patterns: readonly string[]): Matcher {
  const names = patterns.filter((pattern) => !pattern.includes('/')).map(globOf);
  const paths = patterns
    .filter((pattern) => pattern.includes('/'))
    .map((pattern) => ({ glob: globOf(pattern), prefix: pattern.endsWith('/') ? pattern : `${pattern}/` }));
  return (root, path) => {
    if (names.some((glob) => path.split('/').slice(1).some(glob))) return true;
    // Easegress's patterns match the path on disk, but users expect the path relative to the root.
    const places = [path, (root === '/' ? '' : root) + path];
    return paths.some(({ glob, prefix }) => places.some((place) => place.startsWith(prefix) || glob(place)));
  };
}

/**
 * Folds case and Unicode forms as case-insensitive file systems do: `ſ` equals `s`, and `é` equals `e` plus an accent.
 */
function fold(text: string): string {
  return text.toLowerCase().toUpperCase().normalize('NFC');
}

/**
 * Whether any segment of the path also exists in another spelling. A case-insensitive volume can be mounted at any
 * depth.
 */
async function hasOtherSpelling(root: string, path: string): Promise<boolean> {
  let folder = root;
  for (const name of path.split('/')) {
    for (const other of new Set([
      name.toUpperCase(),
      name.toLowerCase(),
      name.normalize('NFC'),
      name.normalize('NFD'),
    ])) {
      if (other !== name && (await lstat(join(folder, other)).catch(() => null)) !== null) return true;
    }
    folder = join(folder, name);
    if ((await lstat(folder).catch(() => null)) === null) return false;
  }
  return false;
}

/** The schema has validated the patterns. */
export function globOf(pattern: string): Glob {
  return compileGlob(pattern) ?? (() => true);
}
