// Checks every import of every tracked source against the table. A regular expression is enough to find imports
// because the formatter keeps them in one form; the guard test proves that it finds them.

import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { Room } from './room.ts';
import { impure, rooms } from './table.ts';

const importPattern = /^(?:import|export)\b[^'";]*?from '([^']+)'|^import '([^']+)'|\bimport\('([^']+)'\)/gms;

function roomOf(file: string): [name: string, room: Room] | null {
  let best: [string, Room] | null = null;
  for (const [name, room] of Object.entries(rooms)) {
    const inside = file === name || file.startsWith(`${name}/`);
    if (inside && (best === null || name.length > best[0].length)) best = [name, room];
  }
  return best;
}

/** Findings for one file, as `file: message`. `file` is relative to the root with forward slashes. */
export function checkFile(file: string, text: string): string[] {
  if (file.endsWith('.test.ts')) return [];
  const found = roomOf(file);
  if (found === null) return [`${file}: belongs to no room of hack/check/boundaries/table.ts`];
  const [name, room] = found;
  const findings = [...text.matchAll(importPattern)].flatMap((match) => {
    const target = match[1] ?? match[2] ?? match[3] ?? '';
    const problem = checkImport(file, name, room, target);
    return problem === null ? [] : [`${file}: ${problem}`];
  });
  if (room.pure === true) {
    const code = text.replaceAll(/\/\*[\s\S]*?\*\/|\/\/.*$/gm, '').replaceAll(/'(?:[^'\\\n]|\\.)*'/g, "''");
    for (const [pattern, why] of impure) {
      if (pattern.test(code)) findings.push(`${file}: ${name} is pure, ${pattern.source} would bring in ${why}`);
    }
  }
  return findings;
}

function checkImport(file: string, name: string, room: Room, target: string): string | null {
  if (target.startsWith('node:')) return room.pure === true ? `${name} is pure, it may not import ${target}` : null;
  if (!target.startsWith('.') && !target.startsWith('#')) {
    const parts = target.split('/');
    const bare = target.startsWith('@') ? parts.slice(0, 2).join('/') : (parts[0] ?? '');
    const allowed = room.packages ?? [];
    return allowed.includes('*') || allowed.includes(bare) ? null : `${name} may not import the package ${bare}`;
  }
  const resolved = resolve(file, target);
  if (resolved.endsWith('.test.ts')) return `imports a test, ${resolved}`;
  const filterFolder = /^proxy\/filters\/([^/]+)\//.exec(file)?.[1];
  const otherFolder = /^proxy\/filters\/([^/]+)\//.exec(resolved)?.[1];
  if (filterFolder !== undefined && otherFolder !== undefined && filterFolder !== otherFolder) {
    return `a filter may not import another filter (${resolved})`;
  }
  const own = resolved === name || resolved.startsWith(`${name}/`) || path.posix.dirname(resolved) === name;
  const allowed = room.rooms.some((other) => resolved === other || resolved.startsWith(`${other}/`));
  return own || allowed ? null : `${name} may not import ${resolved}`;
}

export function checkTree(root: string, files: readonly string[]): string[] {
  const texts = new Map(files.map((file) => [file, readFileSync(path.join(root, file), 'utf8')]));
  return [...Array.from(texts, ([file, text]) => checkFile(file, text)).flat(), ...checkCycles(texts)];
}

/** Finds import cycles, including those of types. No file in a cycle can be read or tested without the others. */
export function checkCycles(texts: ReadonlyMap<string, string>): string[] {
  const imports = new Map<string, string[]>();
  for (const [file, text] of texts) {
    if (/^(?:operator|proxy)\//.test(file) && !file.endsWith('.test.ts')) imports.set(file, importsOf(file, text));
  }
  const done = new Set<string>();
  const findings: string[] = [];
  const visit = (file: string, trail: readonly string[]): void => {
    const start = trail.indexOf(file);
    if (start !== -1) findings.push(`${file}: import cycle, ${[...trail.slice(start), file].join(' -> ')}`);
    if (start !== -1 || done.has(file)) return;
    for (const next of imports.get(file) ?? []) visit(next, [...trail, file]);
    done.add(file);
  };
  for (const file of imports.keys()) visit(file, []);
  return findings;
}

function importsOf(file: string, text: string): string[] {
  return Array.from(text.matchAll(importPattern), (match) => match[1] ?? match[2] ?? '')
    .filter((target) => target.startsWith('.') || target.startsWith('#'))
    .map((target) => resolve(file, target));
}

function resolve(file: string, target: string): string {
  if (target.startsWith('#')) return target.slice(1);
  return path.posix.normalize(path.posix.join(path.posix.dirname(file), target));
}
