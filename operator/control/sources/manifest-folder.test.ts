import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it } from 'vitest';
import { listFolder } from './manifest-folder.ts';

it('skips the files of npm and TypeScript, but not a manifest with such a name', async () => {
  using folder = mkdtempDisposableSync(path.join(tmpdir(), 'manifests-'));
  const files = {
    'package.json': '{ "dependencies": { "kind": "^1.0.0" } }',
    'package-lock.json': '{}',
    'tsconfig.build.json': '{ /* comment */ }',
    'node_modules/a/web.yaml': 'kind: Pipeline',
    'shop/package.json': '{ "kind": "Pipeline" }',
    'shop/web.json': '{}',
  };
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(folder.path, file)), { recursive: true });
    writeFileSync(path.join(folder.path, file), text);
  }
  expect((await listFolder(folder.path)).files).toEqual(['shop/package.json', 'shop/web.json']);
});
