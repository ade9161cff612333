import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { build } from 'esbuild';
import { expect, it } from 'vitest';
import { pruneChunks } from './bundle-chunks.ts';

it('removes redundant imports of chunks, and keeps the order of evaluation', async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/chunks-`);
  const sources = {
    main: "import './effect.js'; import { outer } from './outer.js'; outer();",
    outer: "import { inner } from './inner.js'; export const outer = () => inner();",
    inner: "export const inner = () => console.log('call');",
    effect: '',
  };
  for (const [name, code] of Object.entries(sources)) {
    writeFileSync(`${folder.path}/${name}.js`, `${code} console.log('${name}');`);
  }
  const { metafile } = await build({
    absWorkingDir: folder.path,
    entryPoints: ['main.js', 'outer.js', 'inner.js', 'effect.js'],
    outdir: 'dist',
    outExtension: { '.js': '.mjs' },
    format: 'esm',
    bundle: true,
    splitting: true,
    minifyWhitespace: true,
    metafile: true,
  });
  const main = `${folder.path}/dist/main.mjs`;
  const observe = () => ({
    imports: readFileSync(main, 'utf8').split('import').length - 1,
    output: execFileSync(process.execPath, [main], { encoding: 'utf8' }),
  });
  const before = observe();
  expect(before.imports).toBe(3);
  pruneChunks(metafile, folder.path);
  expect(observe()).toEqual({ imports: 2, output: before.output });
});
