// Builds the console's page from its source. `npm run build` puts the result into the bundle, which does not include
// esbuild.

import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { build, type Metafile } from 'esbuild';

export interface BuiltPage {
  readonly texts: Readonly<Record<string, string>>;
  readonly metafile: Metafile;
}

export async function buildPage(): Promise<BuiltPage> {
  const folder = path.join(import.meta.dirname, 'page');
  const { outputFiles, metafile } = await build({
    absWorkingDir: path.join(import.meta.dirname, '../../..'),
    entryPoints: [
      { in: path.join(folder, 'main.tsx'), out: 'console' },
      { in: path.join(folder, 'styles', 'main.css'), out: 'console' },
    ],
    outdir: folder,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2023',
    legalComments: 'none',
    metafile: true,
    write: false,
  });
  const texts = Object.fromEntries(outputFiles.map((file) => [path.basename(file.path), file.text]));
  for (const name of ['index.html', 'icon.svg']) texts[name] = await readFile(path.join(folder, name), 'utf8');
  return { texts, metafile };
}
