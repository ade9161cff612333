// esbuild lets an entry point import every chunk that it depends on, even indirectly. That makes ten thousand redundant
// imports, which Node resolves at each start and keeps in memory. This file removes them, rewrites the chunks of the request
// path with bundle-constants.ts, and adjusts the source maps to both changes.

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Metafile } from 'esbuild';
import { readConstantChunk, withConstants } from './bundle-constants.ts';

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
  for (const file of Object.keys(outputs).filter((name) => !name.endsWith('.map'))) {
    const loaded = new Set<string>();
    const load = (chunk: string): void => {
      if (loaded.has(chunk)) return;
      loaded.add(chunk);
      for (const imported of importsOf(chunk)) load(imported);
    };
    const original = readFileSync(path.resolve(root, file), 'utf8');
    let code = original;
    for (const chunk of importsOf(file)) {
      if (loaded.has(chunk))
        code = code.replace(`import"./${path.posix.relative(path.posix.dirname(file), chunk)}";`, '');
      load(chunk);
    }
    // The banner's line break stays, so that the lines of the source map stay right.
    const withoutBanner = code.replace(requireBanner, '\n');
    writeFileSync(path.resolve(root, file), /\brequire\b/.test(withoutBanner) ? code : withoutBanner);
    const line = original.slice(0, Math.max(0, original.indexOf('import"./'))).split('\n').length - 1;
    if (`${file}.map` in outputs)
      editMap(path.resolve(root, `${file}.map`), (map) => ({
        ...moveLine(map, line, code.length - original.length),
        // Stacks name the sources from the project's root.
        sources: map.sources.map((source) => path.relative(root, path.resolve(root, file, '..', source))),
      }));
  }
}

/**
 * Applies bundle-constants.ts to each chunk with a source file for which `isHot` is true. Chunks with code of libraries are
 * not rewritten, because that code may rely on the hoisting of `var`.
 */
export function foldConstants({ outputs }: Metafile, root: string, isHot: (source: string) => boolean): void {
  const chunks = new Map(
    Object.entries(outputs).flatMap(([name, { inputs }]) => {
      const sources = Object.keys(inputs);
      if (!sources.some(isHot) || sources.some((source) => source.includes('node_modules/'))) return [];
      const file = path.resolve(root, name);
      const chunk = readConstantChunk(readFileSync(file, 'utf8'));
      return chunk === null ? [] : [[file, chunk] as const];
    }),
  );
  for (const [file, chunk] of chunks) {
    const { code, shift } = withConstants(chunk, (imported) => chunks.has(path.resolve(file, '..', imported)));
    writeFileSync(file, code);
    editMap(`${file}.map`, (map) => moveLine(map, (chunk.body[0]?.loc?.start.line ?? 1) - 1, shift));
  }
}

interface SourceMap {
  readonly sources: readonly string[];
  readonly mappings: string;
}

function editMap(file: string, edit: (map: SourceMap) => SourceMap): void {
  // esbuild has just written this file.
  writeFileSync(file, JSON.stringify(edit(JSON.parse(readFileSync(file, 'utf8')) as SourceMap)));
}

/** Adjusts a source map after the code in `line` has moved to the right by `columns`, or to the left if that is negative. */
function moveLine(map: SourceMap, line: number, columns: number): SourceMap {
  // The first number of a line is the column of its first segment. All later columns are relative to that one.
  const lines = map.mappings
    .split(';')
    .map((text, at) => (at === line ? text.replace(firstNumber, (digits) => toVlq(fromVlq(digits) + columns)) : text));
  return { ...map, mappings: lines.join(';') };
}

// Source maps encode numbers as Base64 VLQ: digits of five bits, the lowest first, with the sign in the lowest bit. A
// character from the upper half of this alphabet means that another digit follows.
const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const firstNumber = /^[g-z\d+/]*[A-Za-f]/;

function fromVlq(digits: string): number {
  return digits.split('').reduceRight((value, digit) => value * 32 + (alphabet.indexOf(digit) % 32), 0) / 2;
}

function toVlq(column: number): string {
  let digits = '';
  let rest = Math.max(0, column) * 2;
  for (; rest >= 32; rest >>= 5) digits += alphabet.charAt(32 + (rest % 32));
  return digits + alphabet.charAt(rest);
}
