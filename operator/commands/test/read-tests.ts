// Finds tests in `*.tests` files and in the comments of manifests. No other command reads either, and neither does kubectl.

import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import path from 'node:path';
import { listFolder, readManifest } from '#operator/control/sources/manifest-folder.ts';
import { parseTests, requestLine, type TestFile } from './format.ts';

export function isTestFile(name: string): boolean {
  return /\.tests$/i.test(name);
}

/** `examples` are the locations of curl commands in comments that have no expectations, and so are not tests. */
export async function readTests(places: readonly string[]): Promise<{ files: TestFile[]; examples: string[] }> {
  const files: TestFile[] = [];
  const examples: string[] = [];
  for (const file of new Set((await Promise.all(places.map(filesIn))).flat())) {
    const real = existsSync(file) ? realpathSync(file) : file;
    const { contents } = await readManifest(path.dirname(real), path.basename(real));
    if (contents === null || !('text' in contents)) {
      files.push({ tests: [], scripts: [], errors: [`${file}: ${contents?.message ?? 'it does not exist'}`] });
      continue;
    }
    const all = contents.text.split(/\r\n?|\n/);
    const lines = isTestFile(file) ? joined(all) : inComments(all, (line) => examples.push(`${file}:${line}`));
    const read = (name: string): Buffer => {
      const beside = path.resolve(path.dirname(file), name);
      return readFileSync(existsSync(beside) || !existsSync(name) ? beside : name);
    };
    files.push(parseTests(lines, file, read));
  }
  return { files, examples };
}

async function filesIn(place: string): Promise<string[]> {
  if (!statSync(place).isDirectory()) return [path.normalize(place)];
  const { files } = await listFolder(realpathSync(place), (name) => isTestFile(name) || /\.ya?ml$/i.test(name));
  return files.map((file) => path.join(place, file));
}

/** Joins the lines of a request that end with a backslash. All lines keep their numbers. */
function joined(lines: string[]): string[] {
  for (const [index, first] of lines.entries()) {
    let line = first;
    for (let next = index + 1; line.endsWith('\\') && requestLine.test(line.trim()); next++) {
      line = line.slice(0, -1) + (lines[next] ?? '');
      lines[next] = '';
    }
    lines[index] = line;
  }
  return lines;
}

/** Keeps the requests that have indented lines below them, and those lines. */
function inComments(all: readonly string[], onExample: (line: number) => void): string[] {
  const lines = joined(all.map((line) => (line.startsWith('#') ? line.slice(1) : '.')));
  let depth = Infinity;
  return lines.map((line, index) => {
    const indent = line.search(/\S/);
    if (indent === -1 || indent > depth) return line;
    depth = Infinity;
    if (!requestLine.test(line.trim())) return '';
    const next = lines.slice(index + 1).find((each) => each.trim() !== '') ?? '';
    if (next.search(/\S/) > indent) depth = indent;
    else onExample(index + 1);
    return depth === indent ? line : '';
  });
}
