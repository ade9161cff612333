// Builds the modules that users import from the package `easegress`, with their types. The bundle holds the result, so
// this only runs in a checkout.

import { readFileSync } from 'node:fs';
import path from 'node:path';
import { build } from 'esbuild';
import { filterModuleText } from '#proxy/filters/custom/load-module.ts';

const proxy = path.join(import.meta.dirname, '../../../proxy');
const read = (file: string): string => readFileSync(path.join(proxy, file), 'utf8');

/** By file name. */
export async function buildLibrary(): Promise<Readonly<Record<string, string>>> {
  const { outputFiles } = await build({
    absWorkingDir: proxy,
    entryPoints: ['testing/testing.ts'],
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    write: false,
  });
  return {
    'filter.js': filterModuleText,
    'filter.d.ts': read('filters/custom/public-types.ts'),
    'function.js': 'export {};\n',
    'function.d.ts': read('testing/function-types.ts'),
    'testing.js': outputFiles.map(({ text }) => text).join(''),
    'testing.d.ts': read('testing/testing-types.ts'),
  };
}
