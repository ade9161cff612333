// esbuild lets an entry point import every chunk that it depends on, even indirectly. That makes ten thousand redundant
// imports, which Node resolves at each start and keeps in memory.

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Metafile } from 'esbuild';

/** CommonJS dependencies call require() for node: modules. Others import createRequire themselves. */
export const requireBanner = `import { createRequire as requireAt } from 'node:module';\nconst require = requireAt(import.meta.url);`;

/**
 * Removes the banner where it is unused, and each import without names whose chunk an earlier import has loaded. The
 * order of evaluation stays the same.
 */
export function pruneChunks({ outputs }: Metafile, root: string): void {
  const importsOf = (file: string): string[] =>
    (outputs[file]?.imports ?? []).flatMap((each) =>
      each.kind === 'import-statement' && !each.external ? each.path : [],
    );
  for (const file of Object.keys(outputs)) {
    const loaded = new Set<string>();
    const load = (chunk: string): void => {
      if (loaded.has(chunk)) return;
      loaded.add(chunk);
      for (const imported of importsOf(chunk)) load(imported);
    };
    let code = readFileSync(path.resolve(root, file), 'utf8');
    for (const chunk of importsOf(file)) {
      if (loaded.has(chunk))
        code = code.replace(`import"./${path.posix.relative(path.posix.dirname(file), chunk)}";`, '');
      load(chunk);
    }
    const withoutBanner = code.replace(requireBanner, '');
    writeFileSync(path.resolve(root, file), /\brequire\b/.test(withoutBanner) ? code : withoutBanner);
  }
}
