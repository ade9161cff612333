import { build } from 'esbuild';
import { expect, it } from 'vitest';
import { folderWith } from '#test/support/fixtures/folder.ts';
import { bundledGrpc } from './bundle-imports.ts';

/** Bundles an exporter that loads grpc-js with the given expression. */
async function bundleExporter(expression: string): Promise<string | undefined> {
  const { outputFiles } = await build({
    absWorkingDir: folderWith({
      'otlp-grpc-exporter-base/index.mjs': `export const load = async () => ${expression};`,
      'node_modules/@grpc/grpc-js/index.js': "exports.name = 'the code of grpc-js';",
    }),
    entryPoints: ['otlp-grpc-exporter-base/index.mjs'],
    format: 'esm',
    bundle: true,
    write: false,
    logLevel: 'silent',
    plugins: [bundledGrpc],
  });
  return outputFiles[0]?.text;
}

it.each(['(/* @__PURE__ */ __require())("@grpc/grpc-js")', 'await import("@grpc/grpc-js")'])(
  'bundles grpc-js for an exporter that calls %s',
  async (expression) => {
    expect(await bundleExporter(expression)).toContain('the code of grpc-js');
  },
);

it('fails the build if the exporter loads grpc-js in an unknown way', async () => {
  await expect(bundleExporter('createRequire(import.meta.url)("@grpc/grpc-js")')).rejects.toThrow(
    'loads grpc-js in a new way; adapt bundledGrpc',
  );
});
