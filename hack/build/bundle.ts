// `npm run build [-- FOLDER]`: builds plain .js, because Node does not strip types under node_modules. `cli.js` and the
// chunks beside it contain our sources and every dependency. The launcher and the image start `easegress.js`: any Node
// can parse it, so an old version reports what it lacks instead of failing at an import. `packages.json` lists the
// bundled packages by their lockfile paths. `LICENSES.txt` contains their licenses and those of the libraries in the WebAssembly modules, which must be distributed with the
// code.
//
// The bundle is split into chunks, so that a process loads only the half that it runs, and loads fastify only for
// the admin API or the webhook. Whitespace is removed, because V8 keeps the source text in memory. Together these reduce an idle
// proxy with `--threads 0` from 96 to 78 MB. Names are not minified, and each chunk has a source map that is only read to
// translate the stack of a bug (proxy/common/process/source-maps.ts).

import {
  chmodSync,
  copyFileSync,
  cpSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { build, type BuildOptions, type Metafile } from 'esbuild';
import { buildPage } from '#operator/admin/console/page-build.ts';
import { buildLibrary } from '#operator/commands/new/library-build.ts';
import { manifestSchemaText } from '#operator/commands/schema.ts';
import {
  bundledGrpc,
  bundledKafka,
  bundlerPlace,
  copiedBundler,
  lazyEntries,
  lazyLibraries,
  usedBuiltins,
  usedZod,
} from './bundle-imports.ts';
import { foldConstants, pruneChunks, requireBanner } from './bundle-chunks.ts';

const root = path.join(import.meta.dirname, '../..');
const modules = ['proxy/features/http3/quic/quic.wasm', 'proxy/filters/waf/coraza/coraza.wasm.br'];

/** The sources that run for every request. Other chunks gain nothing from foldConstants(), and would load more slowly. */
const requestPath = [
  'protocols/',
  'router/',
  'pipeline/',
  'upstream/',
  'telemetry/',
  'runtime/request/',
  'toolkit/pools/',
  'listeners/overload/',
  'listeners/stats',
  'common/contract/reports/histogram',
  'common/process/metrics/',
  'common/primitives/net/',
  'common/primitives/paths/',
  'common/primitives/text/char-code',
  'common/primitives/text/printable-bytes',
].map((start) => `proxy/${start}`);

const entry = `#!/usr/bin/env node
if (parseInt(process.versions.node, 10) < 26) {
  console.error('easegress needs Node 26 or newer; this is Node ' + process.versions.node + '.');
  console.error('Install a newer one from https://nodejs.org/en/download, or use the installed command, which fetches one.');
  process.exit(1);
}
import('./cli.js');
`;

const options = {
  absWorkingDir: root,
  entryPoints: ['operator/cli.ts'],
  // The hash in a chunk's name includes the paths in its source map, which are relative to `outdir`. With the real output
  // folder here, the same sources would give different bundles in different places.
  outdir: '.',
  write: false,
  chunkNames: 'chunks/[name]-[hash]',
  bundle: true,
  splitting: true,
  minifyWhitespace: true,
  minifySyntax: true,
  platform: 'node',
  format: 'esm',
  target: 'node26',
  // The default form reads a file beside its source.
  alias: { '@platformatic/wasm-utils': '@platformatic/wasm-utils/bundled' },
  banner: { js: requireBanner },
  plugins: [usedBuiltins, usedZod, bundledGrpc, bundledKafka, copiedBundler, lazyLibraries],
  logLevel: 'warning',
  metafile: true,
} satisfies BuildOptions;

const lazyOptions = {
  ...options,
  entryPoints: lazyEntries,
  format: 'cjs',
  outExtension: { '.js': '.cjs' },
  splitting: false,
  banner: { js: "'use strict';" },
  plugins: [],
} satisfies BuildOptions;

async function writeBundle(dist: string): Promise<void> {
  rmSync(dist, { recursive: true, force: true });
  const { places, files, metafile } = await bundle('external');
  for (const { path: file, contents } of files) {
    const target = path.join(dist, path.relative(root, file));
    mkdirSync(path.dirname(target), { recursive: true });
    writeFileSync(target, contents);
  }
  pruneChunks(metafile, dist);
  foldConstants(metafile, dist, (source) => requestPath.some((start) => source.startsWith(start)));
  cpSync(path.join(root, bundlerPlace), path.join(dist, 'chunks', 'esbuild-wasm'), {
    recursive: true,
    filter: (file) => !/(?:\/esm|\/browser[\w.]*|\.ts|\.md)$/.test(file),
  });
  const moduleLicenses = modules.map((file) => readFileSync(path.join(root, file, '../LICENSES.txt'), 'utf8'));
  writeFileSync(path.join(dist, 'packages.json'), `${JSON.stringify(places, null, 2)}\n`);
  writeFileSync(path.join(dist, 'LICENSES.txt'), [...places.map(licenseOf), ...moduleLicenses].join('\n'));
  for (const file of modules) copyFileSync(path.join(root, file), path.join(dist, 'chunks', path.basename(file)));
  writeFileSync(path.join(dist, 'easegress.js'), entry);
  chmodSync(path.join(dist, 'easegress.js'), 0o755);
  for (const [file, text] of Object.entries(await buildLibrary())) writeFileSync(path.join(dist, file), text);
  writeFileSync(path.join(dist, 'manifests.schema.json'), manifestSchemaText());
  // For `easegress docs`.
  cpSync(path.join(root, 'docs'), path.join(dist, 'docs'), {
    recursive: true,
    filter: (file) => !file.endsWith('.png'),
  });
}

/** Builds in memory. `places` are the lockfile paths of the packages in the program and the console's page. */
async function bundle(sourcemap: 'external' | false) {
  const page = await buildPage();
  const define = {
    bundledFunctionWorker: JSON.stringify(await functionWorker()),
    bundledLibrary: JSON.stringify(JSON.stringify(await buildLibrary())),
    bundledConsolePage: JSON.stringify(JSON.stringify(page.texts)),
  };
  const { metafile, outputFiles } = await build({ ...options, define, sourcemap, sourcesContent: false });
  const lazy = await build(lazyOptions);
  const places = placesOf([metafile, lazy.metafile, page.metafile]);
  return { places, files: [...outputFiles, ...lazy.outputFiles], metafile };
}

/** The workers of inline functions cannot read files, so the bundle holds their code as a text (proxy/features/functions/program.ts). */
async function functionWorker(): Promise<string> {
  const { absWorkingDir, platform, format, target } = options;
  const entryPoints = ['proxy/features/functions/worker/entry.ts'];
  const { outputFiles } = await build({
    absWorkingDir,
    platform,
    format,
    target,
    entryPoints,
    bundle: true,
    write: false,
  });
  return outputFiles.map(({ text }) => text).join('');
}

/** The lockfile paths of the packages whose code ships to users, such as `node_modules/zod`. */
export async function bundledPlaces(): Promise<string[]> {
  return (await bundle(false)).places;
}

/** An entirely unused module adds nothing to the bundle. */
function placesOf(metafiles: readonly Metafile[]): string[] {
  const files = metafiles
    .flatMap(({ outputs }) => Object.values(outputs))
    .flatMap(({ inputs }) =>
      Object.entries(inputs).flatMap(([file, { bytesInOutput }]) => (bytesInOutput > 0 ? [file] : [])),
    );
  // The packages of a working tree may be elsewhere, behind a symlink.
  const places = files.map((file) => {
    const place = file.slice(Math.max(0, file.indexOf('node_modules/')));
    return /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/.exec(place)?.[0];
  });
  return [bundlerPlace, ...new Set(places.filter((place) => place !== undefined))].toSorted();
}

function licenseOf(place: string): string {
  const folder = path.join(root, place);
  const { name, version, license } = JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8')) as {
    readonly name: string;
    readonly version: string;
    readonly license?: string;
  };
  const texts = readdirSync(folder)
    .filter((file) => /^(licen[cs]e|notice|copying)/i.test(file))
    .flatMap((file) => [file, ...globSync(`${file}/**/*`, { cwd: folder })])
    .filter((file) => statSync(path.join(folder, file)).isFile())
    .toSorted()
    .map((file) => readFileSync(path.join(folder, file), 'utf8').trim());
  return `${[`== ${name} ${version}, ${license ?? 'license as below'}`, ...texts].join('\n\n')}\n`;
}

if (import.meta.main) await writeBundle(path.resolve(process.argv[2] ?? path.join(root, 'dist')));
