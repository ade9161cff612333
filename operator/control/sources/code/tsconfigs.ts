// Finds the TypeScript configurations that can apply to a folder. esbuild reads them by itself, and does not list them.

import { createRequire } from 'node:module';
import path from 'node:path';
import { tryFileText } from '#proxy/common/primitives/text/file-text.ts';
import { isInside, readInside } from '../manifest-folder.ts';

/** By absolute path. A missing file has no bytes. */
export type Tsconfigs = Map<string, { readonly signature: string; readonly bytes: Buffer }>;

/** Adds the configurations of `folder` and its parents up to `root`, and all that they extend. */
export async function readTsconfigs(root: string, folder: string, found: Tsconfigs = new Map()): Promise<Tsconfigs> {
  const files = new Set<string>();
  for (let at = folder; isInside(root, at) && !files.has(`${at}/tsconfig.json`); at = path.dirname(at))
    files.add(`${at}/tsconfig.json`).add(`${at}/jsconfig.json`);
  for (const file of files) {
    if (found.has(file)) continue;
    const { signature, contents } = await readInside('/', file);
    const bytes = Buffer.isBuffer(contents) ? contents : Buffer.alloc(0);
    found.set(file, { signature, bytes });
    const text = tryFileText(bytes);
    // The bundler reports such a file if it needs it.
    if (typeof text !== 'string') continue;
    // These files are not strict JSON. A match in a comment only adds a file to watch.
    for (const [, names = ''] of text.matchAll(/"extends"\s*:\s*(\[[^\]]*\]|"[^"]*")/g))
      for (const [, name = ''] of names.matchAll(/"([^"]+)"/g)) files.add(extendedBy(file, name));
  }
  return found;
}

function extendedBy(file: string, name: string): string {
  const whole = /\.jsonc?$/.test(name) ? name : `${name}.json`;
  if (/^[./]/.test(name)) return path.resolve(path.dirname(file), whole);
  try {
    return createRequire(file).resolve(whole);
  } catch {
    return file; // Installing the package changes `node_modules`, which is watched.
  }
}
