// What the TypeScript projects have in common. Each has its own copy of the modules of `easegress`, so that it needs
// neither a published package nor the place where the command was installed.

import { jsonText } from './project.ts';

/** The result of `buildLibrary` as JSON. Only the bundle defines it (hack/build/bundle.ts). */
declare const bundledLibrary: string | undefined;

/** With a dot, so that the gateway does not look for manifests in it. */
const libraryFolder = '.easegress';

const compilerOptions = {
  module: 'preserve',
  target: 'es2024',
  types: ['node'],
  strict: true,
  noEmit: true,
  allowImportingTsExtensions: true,
  skipLibCheck: true,
};

export async function typeScriptFiles(name: string): Promise<Readonly<Record<string, string>>> {
  const built =
    typeof bundledLibrary === 'string'
      ? (JSON.parse(bundledLibrary) as Readonly<Record<string, string>>)
      : await (await import('./library-build.ts')).buildLibrary();
  const exports = { './filter': './filter.js', './function': './function.js', './testing': './testing.js' };
  const own = { name: 'easegress', version: '0.0.0', private: true, license: 'Apache-2.0', type: 'module', exports };
  const library = Object.entries({ ...built, 'package.json': jsonText(own) });
  return {
    'package.json': jsonText({
      name,
      private: true,
      type: 'module',
      // tsx compiles with esbuild, as the gateway does, so tests may use syntax that Node cannot strip, such as enums.
      scripts: { start: 'easegress run .', test: 'tsx --test *.test.ts' },
      devDependencies: { '@types/node': '^26.0.0', easegress: `file:./${libraryFolder}`, tsx: '^4.23.0' },
      // esbuild needs no install script, but npm warns unless the project allows or denies it.
      allowScripts: { esbuild: false },
    }),
    'tsconfig.json': jsonText({ compilerOptions }),
    '.gitignore': 'node_modules/\n',
    ...Object.fromEntries(library.map(([file, text]) => [`${libraryFolder}/${file}`, text])),
  };
}

/** The first lines of the test of `file`. */
export function testImports(helper: string, name: string, file: string): string {
  return `import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ${helper} } from 'easegress/testing';
import ${name} from ${`'./${file}'`};
`;
}
