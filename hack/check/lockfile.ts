// Checks the lockfile. No bundled package or runtime dependency may have a native addon or an install script. Every
// package that another one depends on must be listed, including those for other platforms. npm silently drops an
// optional package that its registry lacks, and `npm ci` then rejects the lockfile, but only on a fresh machine.

import { readFileSync } from 'node:fs';
import path from 'node:path';

interface LockedPackage {
  dev?: boolean;
  hasInstallScript?: boolean;
  os?: string[];
  cpu?: string[];
  dependencies?: Record<string, string>;
  devDependencies?: Record<string, string>;
  optionalDependencies?: Record<string, string>;
  peerDependencies?: Record<string, string>;
  peerDependenciesMeta?: Record<string, { optional?: boolean }>;
}

export type Packages = Readonly<Record<string, LockedPackage>>;

/** Checks the packages of a parsed lockfile. `bundled` contains lockfile paths. */
export function checkLockfile({ packages }: { packages: Packages }, bundled: readonly string[]): string[] {
  return Object.entries(packages).flatMap(([place, entry]) => {
    const problems = missing(packages, place, entry);
    if (place === '' || (entry.dev === true && !bundled.includes(place))) return problems;
    if (entry.hasInstallScript === true) problems.push(`${place}: has an install script`);
    if (entry.os !== undefined || entry.cpu !== undefined) problems.push(`${place}: is built for one platform`);
    return problems;
  });
}

function missing(packages: Packages, place: string, entry: LockedPackage): string[] {
  const named = Object.keys({
    ...entry.dependencies,
    ...entry.optionalDependencies,
    ...(place === '' ? entry.devDependencies : undefined),
  });
  return named
    .filter((name) => placeOf(packages, place, name) === null)
    .map((name) => `${place || 'package.json'}: lacks ${name}`);
}

/** Resolves as Node does: next to the dependent package first, then upwards. */
export function placeOf(packages: Packages, place: string, name: string): string | null {
  for (let at = place; ; at = at.slice(0, Math.max(0, at.lastIndexOf('/node_modules/')))) {
    const candidate = `${at === '' ? '' : `${at}/`}node_modules/${name}`;
    if (packages[candidate] !== undefined) return candidate;
    if (at === '') return null;
  }
}

if (process.argv[1] === import.meta.filename) {
  const { bundledPlaces } = await import('#hack/build/bundle.ts');
  const file = path.join(import.meta.dirname, '../../package-lock.json');
  const problems = checkLockfile(JSON.parse(readFileSync(file, 'utf8')), await bundledPlaces());
  for (const problem of problems) console.log(problem);
  process.exitCode = problems.length === 0 ? 0 : 1;
}
