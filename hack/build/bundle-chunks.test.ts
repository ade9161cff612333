import { execFileSync } from 'node:child_process';
import { globSync, mkdtempDisposableSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { build } from 'esbuild';
import { expect, it } from 'vitest';
import { sourceFrames } from '#proxy/common/process/source-maps.ts';
import { foldConstants, pruneChunks, requireBanner } from './bundle-chunks.ts';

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

it('keeps the source maps right', async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/chunks-`);
  const root = realpathSync(folder.path);
  const output = await buildAndRun(root, {
    main: "import { outer } from './outer.js';\nconst a = outer();\nconsole.log(a.stack);\nouter();",
    outer: "import { inner } from './inner.js';\nconst call = inner;\nexport const outer = () => call();",
    inner: 'const text = "";\nexport const inner = () => new Error(text);',
  });
  const frames = [...output.matchAll(/file:\S+\d/g)].map(([frame]) => frame);
  expect(sourceFrames(frames, `${root}/dist`)).toEqual(['inner.js:2:28', 'outer.js:3:28', 'main.js:2:11']);
  expect(sourceFrames(frames, `${root}/other`)).toEqual(frames);
});

it.each(['count++', 'count = count + 1', '[count] = [count + 1]', '({ a: count } = { a: count + 1 })'])(
  'copies constant imports, but not one that changes by %s',
  async (change) => {
    using folder = mkdtempDisposableSync(`${tmpdir()}/chunks-`);
    const output = await buildAndRun(folder.path, {
      main: "import { next } from './outer.js'; console.log(next(), next());",
      outer: `import { count, raise } from './counter.js'; import { step, step$ } from './inner.js';
        let calls = 0; export function next() { raise(); return count * step + step$ + ++calls; }`,
      counter: `export let count = 0; export function raise() { ${change}; }`,
      inner: 'export const step = Number(10), step$ = Number(100);',
    });
    expect(output).toBe('111 122\n');
    const chunks = globSync(`${folder.path}/dist/chunk-*.js`).map((file) => readFileSync(file, 'utf8'));
    expect(chunks.join('')).toContain('const step=step$$;');
  },
);

/** Each source is an entry point, and so gets a chunk of its own. Returns the output of `main`. */
async function buildAndRun(root: string, sources: Readonly<Record<string, string>>): Promise<string> {
  for (const [name, code] of Object.entries(sources)) writeFileSync(`${root}/${name}.js`, code);
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: Object.keys(sources).map((name) => `${name}.js`),
    outdir: 'dist',
    format: 'esm',
    bundle: true,
    splitting: true,
    minifyWhitespace: true,
    metafile: true,
    sourcemap: 'external',
    banner: { js: requireBanner },
  });
  pruneChunks(metafile, root);
  foldConstants(metafile, root, () => true);
  writeFileSync(`${root}/package.json`, '{ "type": "module" }');
  return execFileSync(process.execPath, [`${root}/dist/main.js`], { encoding: 'utf8' });
}
