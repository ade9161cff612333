// Changes how the bundle imports some things, so that a process does not load what it never uses.

import { readFile } from 'node:fs/promises';
import { isBuiltin } from 'node:module';
import type { Plugin } from 'esbuild';

/** Left out of `node:http`, because one `import * as http` in a dependency would read them in every process. */
const fromFetch = new Set(['WebSocket', 'CloseEvent', 'MessageEvent']);

/**
 * An `import` of a Node built-in reads all its exports, including those that Node loads on demand: `node:http` then
 * loads the whole of `fetch` for its WebSocket class, and `node:tls` copies the root certificates. This plugin reads an
 * export only if the program uses it.
 */
export const usedBuiltins: Plugin = {
  name: 'used-builtins',
  setup(bundler) {
    bundler.onResolve({ filter: /^(node:)?[a-z_][\w/]*$/ }, ({ path, kind }) =>
      kind === 'import-statement' && isBuiltin(path)
        ? { path: path.replace(/^(node:)?/, 'node:'), namespace: 'builtin', sideEffects: false }
        : undefined,
    );
    bundler.onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => {
      const names = Object.keys(process.getBuiltinModule(path) ?? {}).filter(
        (name) => /^[a-z]\w*$/i.test(name) && !fromFetch.has(name),
      );
      const lines = [
        `const builtin = process.getBuiltinModule('${path}');`,
        'const read = (name) => builtin[name];',
        'export default builtin;',
        ...names.map((name) => `const _${name} = /* @__PURE__ */ read('${name}'); export { _${name} as ${name} };`),
      ];
      return { contents: lines.join('\n') };
    });
  },
};

/**
 * With `{ z }`, esbuild keeps all of zod, including the messages of every language. With `* as z`, it keeps only what
 * is used.
 */
export const usedZod: Plugin = {
  name: 'used-zod',
  setup(bundler) {
    bundler.onLoad({ filter: /\.ts$/ }, async ({ path }) => ({
      contents: (await readFile(path, 'utf8')).replace(/^import \{ z \} from 'zod';/m, "import * as z from 'zod';"),
      loader: 'ts',
    }));
  },
};

/** OpenTelemetry's exporter loads grpc-js in two ways that do not work in a bundle. */
export const bundledGrpc: Plugin = {
  name: 'bundled-grpc',
  setup(bundler) {
    bundler.onLoad({ filter: /otlp-grpc-exporter-base\/.*\.mjs$/ }, async ({ path }) => {
      const source = await readFile(path, 'utf8');
      const contents = source.replaceAll(/(?:\([^()]*__require\(\)\)|await import)(?=\("@grpc)/g, 'require');
      // Without this check, an exporter that loads grpc-js in a third way would pass the build. Its metrics would then
      // fail at run time, and only in installations without node_modules, such as the image.
      if (/(?<!\brequire\()["']@grpc/.test(contents))
        throw new Error(`${path} loads grpc-js in a new way; adapt bundledGrpc in hack/build/bundle-imports.ts`);
      return { contents };
    });
    // grpc-js only needs it for channelz and ORCA, which the exporter does not use.
    bundler.onResolve({ filter: /^@grpc\/proto-loader$/ }, () => ({ external: true }));
  },
};

export const bundledKafka: Plugin = {
  name: 'bundled-kafka',
  setup(bundler) {
    // This file loads a cache with its own `require`, which esbuild does not follow.
    bundler.onLoad({ filter: /@platformatic\/kafka\/.*\/murmur2\.js$/ }, async ({ path }) => ({
      contents: (await readFile(path, 'utf8')).replace('const require = createRequire(import.meta.url);', ''),
    }));
    // Only the library's own clients load codecs on demand. Each of their hundreds of imports would become a chunk.
    bundler.onLoad({ filter: /@platformatic\/kafka\/.*\/apis\/loaders\.js$/ }, () => ({
      contents: 'export const apiLoaders = {}, apiPaths = {};',
    }));
  },
};

export const bundlerPlace = 'node_modules/esbuild-wasm';

/** esbuild-wasm starts a script of its own package, so it stays outside the bundle, and bundle.ts copies it beside the chunks. */
export const copiedBundler: Plugin = {
  name: 'copied-bundler',
  setup(bundler) {
    bundler.onResolve({ filter: /^esbuild-wasm$/ }, () => ({ path: './esbuild-wasm/lib/main.js', external: true }));
  },
};

/** Large libraries that many processes never call, each with the exports that we use. Their callers cannot await an import. */
const lazyExports: Readonly<Record<string, string>> = {
  '@babel/parser': 'export const parse = (...args) => load().parse(...args);',
  '@pydantic/genai-prices':
    'export const calcPrice = (...args) => load().calcPrice(...args), findProvider = (...args) => load().findProvider(...args);',
  re2js: 'export const RE2JS = /* @__PURE__ */ new Proxy({}, { get: (_, key) => load().RE2JS[key] });',
};

/** The entry points from which these libraries are built as CommonJS files. */
export const lazyEntries = Object.keys(lazyExports).map((name) => ({ in: name, out: `chunks/lazy/${name}` }));

/** Loads each of these libraries on first use. */
export const lazyLibraries: Plugin = {
  name: 'lazy-libraries',
  setup(bundler) {
    const filter = new RegExp(`^(${Object.keys(lazyExports).join('|')})$`);
    bundler.onResolve({ filter }, ({ path }) => ({ path, namespace: 'lazy' }));
    bundler.onResolve({ filter: /\.cjs$/, namespace: 'lazy' }, () => ({ external: true }));
    bundler.onLoad({ filter, namespace: 'lazy' }, ({ path }) => ({
      contents: `let library; const load = () => (library ??= require('./lazy/${path}.cjs')); ${lazyExports[path]}`,
    }));
  },
};
